using System.IO.Compression;

namespace OrleansKv.TestingHost;

/// <summary>
/// Keeps a test node's data folder as a zip in memory while the node is closed. Orleans does not say when a test
/// cluster ends, so a folder on disk would be left behind.
/// </summary>
internal sealed class TestFolder
{
    private byte[]? _files;

    public static string Create() => Directory.CreateTempSubdirectory("orleanskv-test-").FullName;

    /// <summary>Extracts the saved data of the node's previous run, if any, into a new folder.</summary>
    public void Open(string folder)
    {
        if (_files is not null) ZipFile.ExtractToDirectory(new MemoryStream(_files), folder);
    }

    public void Close(string folder)
    {
        using var zip = new MemoryStream();
        ZipFile.CreateFromDirectory(folder, zip, CompressionLevel.Fastest, includeBaseDirectory: false);
        Directory.Delete(folder, recursive: true);
        _files = zip.ToArray();
    }
}

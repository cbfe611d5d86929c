using System.IO.Compression;

namespace OrleansKv.TestingHost;

/// <summary>
/// The data folder of a node in an application's test cluster. Orleans does not say when such a cluster ends. So that
/// no folder is left behind, the files wait in memory while the node is closed.
/// </summary>
internal sealed class TestFolder
{
    private byte[]? _files;

    public static string Create() => Directory.CreateTempSubdirectory("orleanskv-test-").FullName;

    /// <summary>Fills a new folder with the files of the one that was closed last.</summary>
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

using OrleansKv.Storage;

namespace OrleansKv.TestKit.Stores;

/// <summary>The files of a store in a test's folder.</summary>
public static class StoreFiles
{
    extension(TempFolder folder)
    {
        public string Database => StoreFolder.DatabaseIn(folder.Path);

        public string Mark => folder[SyncMark.FileName];

        /// <summary>The two files of the write-ahead log. A store begins with the first.</summary>
        public string[] Segments => [.. SegmentFormat.Names.Select(name => Path.Combine(folder.Database, name))];

        /// <summary>The files that hold data: all but locks and the log of messages.</summary>
        public string[] DataFiles() => [.. Directory
            .GetFiles(folder.Path, "*", SearchOption.AllDirectories)
            .Where(file => Path.GetFileName(file) is not ("store.lock" or "LOCK"))
            .Where(file => !Path.GetFileName(file).StartsWith("LOG", StringComparison.Ordinal))
            .Order(StringComparer.Ordinal)];

        /// <summary>What a crash would leave: the files as they are now, in another folder.</summary>
        public TempFolder Copy()
        {
            while (true)
            {
                var copy = new TempFolder();
                if (folder.TryCopyTo(copy)) return copy;
                copy.Dispose();
            }
        }

        /// <returns>False if the store has added or deleted files in the meantime.</returns>
        private bool TryCopyTo(TempFolder copy)
        {
            var files = folder.DataFiles();
            try
            {
                foreach (var file in files)
                {
                    var target = copy[Path.GetRelativePath(folder.Path, file)];
                    Directory.CreateDirectory(Path.GetDirectoryName(target)!);
                    File.Copy(file, target);
                }
            }
            catch (FileNotFoundException)
            {
                return false;
            }
            return files.SequenceEqual(folder.DataFiles());
        }

        /// <summary>The content of each data file, by its path in the folder.</summary>
        public IReadOnlyDictionary<string, string> Content() => folder.DataFiles().ToDictionary(
            file => Path.GetRelativePath(folder.Path, file), file => Convert.ToHexString(File.ReadAllBytes(file)));
    }
}

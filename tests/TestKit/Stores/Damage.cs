namespace OrleansKv.TestKit.Stores;

/// <summary>One damage to one file of a store, as disks and operators cause it.</summary>
public static class Damage
{
    /// <summary>Flips a bit in every 64 bytes of all files of the database that never change, in place.</summary>
    /// <returns>Their content before.</returns>
    public static Dictionary<string, byte[]> Everywhere(TempFolder folder)
    {
        var before = new Dictionary<string, byte[]>();
        foreach (var file in folder.DataFiles().Where(file => Path.GetExtension(file) is ".sst" or ".blob"))
        {
            var bytes = before[file] = File.ReadAllBytes(file);
            var damaged = (byte[])bytes.Clone();
            for (var at = 7; at < damaged.Length; at += 64) damaged[at] ^= 16;
            File.WriteAllBytes(file, damaged);
        }
        return before;
    }

    public static void Flip(string file, long at, int bit)
    {
        using var stream = new FileStream(file, FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite, 0);
        stream.Position = at;
        var flipped = (byte)(stream.ReadByte() ^ (1 << bit));
        stream.Position = at;
        stream.WriteByte(flipped);
    }

    /// <summary>The offset after the last record of a log segment that is in its first lap.</summary>
    public static long EndOfRecords(string segment)
    {
        using var file = new FileStream(segment, FileMode.Open, FileAccess.Read, FileShare.ReadWrite);
        var bytes = new byte[file.Length];
        file.ReadExactly(bytes);
        return bytes.AsSpan().LastIndexOfAnyExcept((byte)0) + 1;
    }

    /// <summary>An open store may delete the file meanwhile: then it is another one's turn.</summary>
    public static string Any(Random random, TempFolder folder)
    {
        while (true)
        {
            try
            {
                return One(random, folder);
            }
            catch (FileNotFoundException)
            {
                continue;
            }
        }
    }

    private static string One(Random random, TempFolder folder)
    {
        var files = folder.DataFiles().Where(file => new FileInfo(file).Length > 0).ToArray();
        var file = files[random.Next(files.Length)];
        var bytes = File.ReadAllBytes(file);
        var at = random.Next(bytes.Length);
        var what = random.Next(6);
        switch (what)
        {
            case 0 or 1:
                bytes[at] ^= (byte)(1 << random.Next(8));
                File.WriteAllBytes(file, bytes);
                break;
            case 2:
                bytes.AsSpan(at, Math.Min(512, bytes.Length - at)).Clear();
                File.WriteAllBytes(file, bytes);
                break;
            case 3:
                File.WriteAllBytes(file, bytes[..at]);
                break;
            case 4:
                var other = random.Next(bytes.Length);
                var length = Math.Min(256, bytes.Length - Math.Max(at, other));
                bytes.AsSpan(at, length).ToArray().CopyTo(bytes.AsSpan(other));
                File.WriteAllBytes(file, bytes);
                break;
            default:
                File.Delete(file);
                break;
        }
        string[] names = ["flip", "flip", "zeros", "truncated", "copied", "deleted"];
        return $"{Path.GetFileName(file)} {names[what]} at {at} of {bytes.Length}";
    }
}

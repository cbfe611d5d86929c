namespace OrleansKv.TestKit;

/// <summary>Values for tests that fill a disk: the store would compress a repeated letter to nothing.</summary>
public static class Noise
{
    /// <summary>A JSON string that takes at least so many bytes on a disk, and a third more in a request.</summary>
    public static string Json(int bytes)
    {
        var random = new byte[bytes];
        new Random(bytes).NextBytes(random);
        return $"\"{Convert.ToBase64String(random)}\"";
    }
}

using OrleansKv.TestKit.Processes;

namespace OrleansKv.TestKit;

/// <summary>Compares what programs can use today with the lists of what was released, in tests/Fixtures.</summary>
public static class Released
{
    public static string Fixtures => Path.Combine(Repository.Root, "tests", "Fixtures");

    /// <summary>Fails with the names of what is missing. With KV_RELEASE=1 it adds what is new to the list.</summary>
    /// <param name="present">One line for each thing that a program can depend on.</param>
    public static void IsKept(string list, IEnumerable<string> present)
    {
        var path = Path.Combine(Fixtures, "released", $"{list}.txt");
        var (released, today) = (File.ReadAllLines(path), present.ToHashSet());
        var missing = released.Where(line => !today.Contains(line)).ToArray();
        Assert.True(
            missing.Length == 0,
            $"Programs may depend on this, which was released and is missing ({list}):\n{string.Join('\n', missing)}");
        if (Environment.GetEnvironmentVariable("KV_RELEASE") == "1")
            File.WriteAllText(path, string.Join('\n', today.Order(StringComparer.Ordinal)) + '\n');
        else Assert.NotEmpty(released);
    }
}

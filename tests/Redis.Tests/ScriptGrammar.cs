using System.Text.RegularExpressions;

namespace OrleansKv.Redis.Tests;

/// <summary>Generates scripts from the rules in scripts.txt.</summary>
internal static partial class ScriptGrammar
{
    private const int Deepest = 7;

    /// <summary>The sign of a NaN is hidden: it depends on the processor and the C compiler.</summary>
    private const string Prelude = """
        local out, a, b, c, s, t, u = {}, 1, 2.5, -3, 'ab, cd', {3, 1, 2}, {}
        local function show(v, depth)
          if type(v) == 'number' then return v ~= v and 'nan' or string.format('%.17g', v) end
          if type(v) == 'string' then return '"' .. v .. '"' end
          if type(v) ~= 'table' or depth > 2 then return type(v) == 'boolean' and tostring(v) or type(v) end
          local all = {}
          for k, x in next, v do all[#all + 1] = show(k, depth) .. '=' .. show(x, depth + 1) end
          return '{' .. table.concat(all, ' ') .. '}'
        end
        local function p(...)
          local all, n = {...}, select('#', ...)
          for i = 1, n do all[i] = show(all[i], 0) end
          out[#out + 1] = table.concat(all, ',', 1, n)
        end
        local function try(...) p(pcall(...)) end
        local function f(...) return ... end
        local function real(x) return x == x and x or 7 end
        local function bump() a = a + 1 return a end
        local function range(n) local r = {} for i = 1, n do r[i] = i * 37 % 23 end return r end

        """;

    private static readonly string[] Themes =
    [
        "tables", "calls", "flow", "numbers", "strings", "patterns", "metatables", "errors", "json", "commands",
        "mixed",
    ];

    private static readonly Dictionary<string, string[]> Rules = Rule()
        .Matches(File.ReadAllText(Path.Combine(AppContext.BaseDirectory, "scripts.txt")).Replace(" &\n", " "))
        .ToDictionary(
            rule => rule.Groups[1].Value,
            rule => rule.Groups[2].Value.Split([" | ", "\n"], StringSplitOptions.TrimEntries));

    public static string Body(int seed) => Expand(new(seed), Themes[seed % Themes.Length], 0);

    /// <summary>A body in which a few characters have been replaced with others from it.</summary>
    public static string Damaged(int seed)
    {
        var (random, body) = (new Random(~seed), Body(seed) + "    ");
        var (at, from) = (random.Next(body.Length - 4), random.Next(body.Length - 4));
        return body.Remove(at, random.Next(4)).Insert(at, body.Substring(from, random.Next(4)));
    }

    public static string Script(string body) =>
        $"{Prelude}return (function(...)\n{body}\nreturn table.concat(out, '; ') end)(4, nil, 'v')";

    private static string Expand(Random random, string rule, int depth) => Reference().Replace(
        Rules[rule][depth < Deepest ? random.Next(Rules[rule].Length) : 0],
        match => string.Join(
            depth == 0 ? '\n' : ' ',
            Enumerable.Range(0, match.Value.EndsWith('*') ? random.Next(1, 6) : 1)
                .Select(_ => Expand(random, match.Groups[1].Value, depth + 1))));

    [GeneratedRegex(@"^([a-z]+) +(.*(?:\n .*)*)", RegexOptions.Multiline)]
    private static partial Regex Rule();

    [GeneratedRegex(@"@([a-z]+)\*?")]
    private static partial Regex Reference();
}

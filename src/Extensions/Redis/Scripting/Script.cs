using System.Security.Cryptography;
using System.Text;
using OrleansKv.Redis.Lua;
using OrleansKv.Redis.Wire;

namespace OrleansKv.Redis.Scripting;

/// <summary>A compiled script. It is immutable, so all connections share it.</summary>
/// <param name="Bytes">An upper bound for the memory of the compiled code.</param>
internal sealed record Script(string Digest, LuaClosure Code, long Bytes, bool IsReadOnly)
{
    public static string DigestOf(byte[] source) =>
#pragma warning disable CA5350 // the protocol names a script by its SHA-1
        Convert.ToHexStringLower(SHA1.HashData(source));
#pragma warning restore CA5350

    /// <exception cref="CommandException">The script is too long, or is not valid Lua.</exception>
    public static Script Compile(byte[] source, string digest)
    {
        if (source.Length > RedisLimits.ScriptBytes)
            throw CommandException.NotSupported(
                $"a script of more than {RedisLimits.ScriptBytes} bytes", "pass data as arguments");
        var text = Encoding.Latin1.GetString(source);
        var header = text.StartsWith("#!", StringComparison.Ordinal) ? text.Split('\n', 2)[0] : "";
        var isReadOnly = header.Length > 0 && FlagsIn(header).Contains("no-writes");
        try
        {
            var (code, bytes) = LuaParser.Parse(text[header.Length..]);
            return new(digest, code, bytes, isReadOnly);
        }
        catch (LuaException e)
        {
            throw new CommandException($"ERR Error compiling script (new function): {e.Value}");
        }
    }

    private static string[] FlagsIn(string header)
    {
        var words = header.Split([' ', '\t', '\r'], StringSplitOptions.RemoveEmptyEntries);
        if (words[0] != "#!lua") throw new CommandException($"ERR Unexpected engine in script shebang: {words[0]}");
        return [.. words.Skip(1).SelectMany(word => word.StartsWith("flags=", StringComparison.Ordinal)
                ? word["flags=".Length..].Split(',', StringSplitOptions.RemoveEmptyEntries)
                : throw new CommandException($"ERR Unknown lua shebang option: {word}"))
            .Select(flag =>
                flag is "no-writes" or "allow-oom" or "allow-stale" or "no-cluster" or "allow-cross-slot-keys"
                    ? flag
                    : throw new CommandException($"ERR Unexpected flag in script shebang: {flag}"))];
    }
}

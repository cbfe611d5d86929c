using System.Security.Cryptography;
using System.Text;
using Lua;
using Lua.Runtime;
using OrleansKv.Redis.Wire;

namespace OrleansKv.Redis.Scripting;

/// <summary>A compiled script. It is immutable, so all connections share it.</summary>
internal sealed record Script(string Digest, Prototype Code, int Length, bool IsReadOnly)
{
    private const string NoCompile = "ERR Error compiling script (new function): ";

    public static string DigestOf(byte[] source) =>
#pragma warning disable CA5350 // the protocol names a script by its SHA-1
        Convert.ToHexStringLower(SHA1.HashData(source));
#pragma warning restore CA5350

    /// <exception cref="CommandException">It is too long, or no Lua.</exception>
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
            var compiled = LuaState.Create().Load(text.AsSpan(header.Length), "@user_script").Proto;
            return new(digest, WithOwnConcat(compiled), source.Length, isReadOnly);
        }
        catch (Exception e) when (e is not (CommandException or OutOfMemoryException))
        {
            throw new CommandException(NoCompile + e.Message.TrimStart('@'));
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

    /// <summary>
    /// The interpreter's ".." can double a string with each instruction, faster than any hook could notice, and prints
    /// 17 digits of a number where Redis prints 14. So each one becomes a jump to a call of
    /// <see cref="LuaStrings.Concat"/> behind the function's code, where no other jump has to move.
    /// </summary>
    private static Prototype WithOwnConcat(Prototype function)
    {
        List<Instruction> code = [.. function.Code];
        List<int> lines = [.. function.LineInfo];
        for (var at = 0; at < function.Code.Length; at++)
        {
            // The main function cannot call itself, and without a tail call an error still knows its line.
            if (code[at] is { OpCode: OpCode.TailCall } tail && function.LineDefined == 0)
                code[at] = Instruction.CreateABC(OpCode.Call, tail.A, tail.B, 0);
            if (code[at] is not { OpCode: OpCode.Concat, A: var result, B: var first, C: var last }) continue;
            code[at] = Jump(at, code.Count);
            // The operands are the topmost registers; the function takes the place of the first.
            for (var from = last; from >= first; from--)
                code.Add(Instruction.CreateABC(OpCode.Move, from + 1, from, 0));
            code.Add(Instruction.CreateABx(OpCode.LoadK, first, function.Constants.Length));
            code.Add(Instruction.CreateABC(OpCode.Call, first, last - first + 2, 2));
            code.Add(Instruction.CreateABC(OpCode.Move, result, first, 0));
            code.Add(Jump(code.Count, at + 1));
            lines.AddRange(Enumerable.Repeat(lines[at], code.Count - lines.Count));
        }
        return new(
            function.ChunkName, function.LineDefined, function.LastLineDefined, function.ParameterCount,
            function.MaxStackSize + 1, function.HasVariableArguments, [.. function.Constants, LuaStrings.Concat],
            [.. code], [.. function.ChildPrototypes.ToArray().Select(WithOwnConcat)], [.. lines],
            [.. function.LocalVariables], [.. function.UpValues]);
    }

    private static Instruction Jump(int from, int to) => Math.Abs(to - from - 1) < Instruction.MaxArgSBx
        ? Instruction.CreateABx(OpCode.Jmp, 0, to - from - 1 + Instruction.MaxArgSBx)
        : throw new CommandException(NoCompile + "a function is too long");
}

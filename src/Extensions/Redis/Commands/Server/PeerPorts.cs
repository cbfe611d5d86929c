using System.Buffers;
using System.Text;
using OrleansKv.Redis.Wire;

namespace OrleansKv.Redis.Commands;

/// <summary>
/// Request-reply messaging between the nodes' Redis ports, for pub/sub and Sentinel. Each message is a RESP array whose
/// first string names the request. Strings are Latin-1, one character per byte.
/// </summary>
internal sealed class PeerPorts(IPeerMessages messages)
{
    private readonly Dictionary<string, Func<string[], Task<string[]>>> _answers = [];

    public void Answer(string question, Func<string[], Task<string[]>> answer) => _answers.Add(question, answer);

    /// <summary>
    /// Starts serving requests from peers. Call it after all handlers are registered with <see cref="Answer"/>.
    /// </summary>
    public void Listen() => messages.Listen(async message =>
        Decode(message) is [var question, .. var arguments] && _answers.TryGetValue(question, out var answer)
            ? Encode(question, await answer(arguments))
            : []);

    /// <returns>The answers of the other nodes, by node name.</returns>
    public Task<Dictionary<string, string[]>> AskAsync(string question, params string[] arguments) =>
        DecodeAllAsync(messages.AskAllAsync(Encode(question, arguments)));

    /// <summary>Waits for the answers without keeping the arguments, which may be large, in memory.</summary>
    private static async Task<Dictionary<string, string[]>> DecodeAllAsync(
        Task<IReadOnlyDictionary<string, byte[]>> answers) => (await answers)
        .ToDictionary(answer => answer.Key, answer => Decode(answer.Value).Skip(1).ToArray());

    private static byte[] Encode(string question, string[] strings)
    {
        var bytes = new ArrayBufferWriter<byte>();
        RespWriter.Write(bytes, RespReply.Array(
            strings.Prepend(question).Select(one => RespReply.Bulk(Encoding.Latin1.GetBytes(one)))), isResp3: false);
        return bytes.WrittenSpan.ToArray();
    }

    private static string[] Decode(byte[] message)
    {
        var input = new ReadOnlySequence<byte>(message);
        return new RespParser(int.MaxValue, int.MaxValue).TryRead(ref input, out var request)
            ? Array.ConvertAll(request.Arguments, Encoding.Latin1.GetString)
            : [];
    }
}

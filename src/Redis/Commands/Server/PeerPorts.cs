using System.Buffers;
using System.Text;
using OrleansKv.Redis.Wire;

namespace OrleansKv.Redis.Commands;

/// <summary>
/// Questions to the Redis ports of the other nodes. A question and its answer are each an array of RESP, whose first
/// string names the question. They have a character for each byte.
/// </summary>
internal sealed class PeerPorts(IPeerMessages messages)
{
    private readonly Dictionary<string, Func<string[], Task<string[]>>> _answers = [];

    public void Answer(string question, Func<string[], Task<string[]>> answer) => _answers.Add(question, answer);

    /// <summary>Called when every question has its answer.</summary>
    public void Listen() => messages.Listen(async message =>
        Decode(message) is [var question, .. var arguments] && _answers.TryGetValue(question, out var answer)
            ? Encode(question, await answer(arguments))
            : []);

    /// <returns>By node.</returns>
    public async Task<Dictionary<string, string[]>> AskAsync(string question, params string[] arguments) =>
        (await messages.AskAllAsync(Encode(question, arguments)))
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

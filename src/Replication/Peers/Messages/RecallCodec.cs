using OrleansKv.Consensus;
using OrleansKv.Consensus.Binary;
using OrleansKv.Consensus.Codec;

namespace OrleansKv.Replication.Peers;

/// <summary>Encodes and decodes the lookup of a dropped operation id, and its answer (rule R70).</summary>
internal static class RecallCodec
{
    public static void Write(ByteWriter to, IdQuery query)
    {
        EntryCodec.Write(to, query.Key);
        to.Number(query.Id.High);
        to.Number(query.Id.Low);
        to.UInt32(query.Fingerprint);
        to.Number(query.Mark.Milliseconds);
        OutcomeCodec.Write(to, query.Horizon);
    }

    public static IdQuery ReadQuery(ref ByteReader from) => new(
        EntryCodec.ReadKey(ref from), new(from.UnsignedNumber(), from.UnsignedNumber()), from.UInt32(),
        new(from.Number()), OutcomeCodec.ReadHorizon(ref from));

    public static void Write(ByteWriter to, Recollection answer)
    {
        to.Flag(answer.Result is not null);
        if (answer.Result is { } result) OutcomeCodec.Write(to, result);
        OutcomeCodec.Write(to, answer.Horizon);
    }

    public static Recollection ReadAnswer(ref ByteReader from) =>
        new(from.Flag() ? OutcomeCodec.ReadWrite(ref from) : null, OutcomeCodec.ReadHorizon(ref from));
}

namespace OrleansKv.Consensus.Binary;

/// <summary>Bytes from a disk or a peer that are not in the format. The message is for the log.</summary>
internal sealed class CodecException(string message) : Exception(message);

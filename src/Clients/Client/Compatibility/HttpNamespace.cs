namespace OrleansKv.Client.Http;

/// <summary>
/// A placeholder type. Programs of the first release import this namespace for <see cref="HttpKeyValueClient"/>, and a
/// namespace exists only while it has a type.
/// </summary>
internal static class HttpNamespace;

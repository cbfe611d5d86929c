namespace OrleansKv.Cli.Http;

/// <summary>Keys as users type them.</summary>
internal static class KeyArgument
{
    /// <exception cref="CliException">The text is not a key.</exception>
    public static Key Parse(string text) => Key.TryCreate(text, out var key, out var error)
        ? key
        : throw CliException.Usage(
            error == KeyError.Reserved ? $"'{text}' cannot be a key: '_/' is reserved." : error.Message());

    /// <summary>For a read or a delete, which may name a legacy key.</summary>
    /// <exception cref="CliException">The text is not a key.</exception>
    public static Key Existing(string text) => Key.TryCreateExisting(text, out var key, out _) ? key : Parse(text);
}

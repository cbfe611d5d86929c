using System.Text;

namespace OrleansKv.Cli.Shell;

/// <summary>
/// Converts text to bytes, or fails: with the framework's replacement character, two different keys could become one.
/// </summary>
internal static class Utf8Text
{
    private static readonly UTF8Encoding Strict = new(false, throwOnInvalidBytes: true);

    /// <param name="what">What the text is, as the subject of the refusal: "The value".</param>
    /// <exception cref="CliException">The text contains an unpaired surrogate.</exception>
    public static byte[] Encode(string text, string what)
    {
        try
        {
            return Strict.GetBytes(text);
        }
        catch (EncoderFallbackException)
        {
            throw CliException.Usage($"{what} is not Unicode: it contains an unpaired surrogate.");
        }
    }
}

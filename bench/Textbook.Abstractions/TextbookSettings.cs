namespace OrleansKv.Textbook;

/// <summary>The settings on which the silos and their client agree.</summary>
public static class TextbookSettings
{
    public const string ClusterId = "textbook";

    /// <summary>The response timeout of the tuned variant. Orleans' default is 30 s.</summary>
    public static readonly TimeSpan TunedResponseTimeout = TimeSpan.FromSeconds(1);
}

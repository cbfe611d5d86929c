namespace OrleansKv.Hosting.Options;

/// <summary>How a node writes the lines of its log.</summary>
public enum LogFormat
{
    /// <summary>For people: date and time, level, source, message.</summary>
    Text,

    /// <summary>One JSON object a line.</summary>
    Json,

    /// <summary>With the priorities of syslog, for the journal of systemd, which adds the time.</summary>
    Systemd,
}

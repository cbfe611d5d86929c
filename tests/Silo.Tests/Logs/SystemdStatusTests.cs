using System.Net.Sockets;
using Microsoft.Extensions.Hosting.Systemd;

namespace OrleansKv.Silo.Tests.Logs;

/// <remarks>sd_notify(3).</remarks>
public sealed class SystemdStatusTests
{
    private readonly Systemd _systemd = new();
    private readonly NotedLog _log = new();

    [Fact]
    public void Systemd_is_told_why_the_node_does_not_serve_and_when_it_does()
    {
        var status = new SystemdStatus(_systemd, NodeId.Parse("A"), _log);
        var problem = "A waits for B";
        foreach (var isReady in new[] { false, false, true, true, false }) status.Report(isReady, () => problem);
        problem = "A reaches no majority";
        status.Report(false, () => problem);
        Assert.Equal(
            [
                "STATUS=Not ready: A waits for B",
                "READY=1\nSTATUS=It serves requests",
                "STATUS=Not ready: A waits for B",
                "STATUS=Not ready: A reaches no majority",
            ],
            _systemd.Sent);
    }

    [Fact]
    public void Without_systemd_nothing_is_sent()
    {
        _systemd.IsEnabled = false;
        new SystemdStatus(_systemd, NodeId.Parse("A"), _log).Report(true, () => null);
        Assert.Empty(_systemd.Sent);
    }

    [Fact]
    public void A_socket_of_systemd_that_fails_is_one_warning_and_is_tried_again()
    {
        var status = new SystemdStatus(_systemd, NodeId.Parse("A"), _log);
        _systemd.Failure = new SocketException((int)SocketError.AddressNotAvailable);
        for (var i = 0; i < 3; i++) status.Report(true, () => null);
        _systemd.Failure = new ArgumentException("The path is too long.");
        status.Report(true, () => null);
        Assert.Contains("A cannot report its state to systemd", Assert.Single(_log.Lines), StringComparison.Ordinal);
        _systemd.Failure = null;
        status.Report(true, () => null);
        Assert.Equal(["READY=1\nSTATUS=It serves requests"], _systemd.Sent);
    }

    private sealed class Systemd : ISystemdNotifier
    {
        public List<string> Sent { get; } = [];

        public bool IsEnabled { get; set; } = true;

        public Exception? Failure { get; set; }

        public void Notify(ServiceState state)
        {
            if (Failure is not null) throw Failure;
            Sent.Add(state.ToString());
        }
    }
}

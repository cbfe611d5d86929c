using System.CommandLine;
using System.Security.Cryptography.X509Certificates;
using OrleansKv.Cli.Certificates;
using OrleansKv.Cli.Clusters;
using static OrleansKv.Cli.Commands.ClientOptions;

namespace OrleansKv.Cli.Commands;

/// <summary>certs create, renew and show.</summary>
internal sealed class CertificateCommands(Terminal terminal)
{
    private const int DefaultDays = 365;

    private readonly Option<string?> _client = new("--client")
    {
        Description = "The certificate of an Orleans client with this name, instead of those of the nodes.",
        HelpName = "name",
    };

    private readonly Option<string[]> _host = new("--host")
    {
        Description = "Another host name or IP address that HTTP clients use for the nodes; may be repeated.",
        HelpName = "host",
    };

    private readonly Option<int> _days = new("--days")
    {
        Description = $"How long the certificates are valid (default {DefaultDays}).",
        HelpName = "days",
        DefaultValueFactory = _ => DefaultDays,
    };

    public Command All()
    {
        _days.RequireRange(1, 3650, "days");
        return new("certs", "Create, renew and show the certificates of the cluster.")
        {
            Create(), Renew(), Show(),
        };
    }

    private Command Create()
    {
        const string does = "Create the CA of the cluster, and the certificates that are missing.";
        var command = new Command("create", does) { _client, _host, _days, NewJson() };
        command.SetAction(parsed =>
        {
            var authority = new ClusterAuthority(terminal, Home.Of(terminal));
            var names = authority.Create(
                parsed.GetValue(_client), parsed.GetValue(_host) ?? [], parsed.GetValue(_days));
            return Report(authority, names, IsJson(parsed));
        });
        return command;
    }

    private Command Renew()
    {
        var node = new Argument<string?>("node")
        {
            Description = "A, B or C; without it, all nodes.",
            Arity = ArgumentArity.ZeroOrOne,
        };
        var ca = new Option<bool>("--ca")
        {
            Description = "Add a new CA for all later certificates; those of the old one stay valid.",
        };
        var command = new Command("renew", "Replace certificates.") { node, _client, _host, _days, ca, NewJson() };
        command.SetAction(parsed =>
        {
            var authority = new ClusterAuthority(terminal, Home.Of(terminal));
            if (parsed.GetValue(ca))
            {
                authority.RenewAuthority();
                return Report(authority, ["ca"], IsJson(parsed));
            }
            var names = authority.Renew(
                parsed.GetValue(node), parsed.GetValue(_client), parsed.GetValue(_host) ?? [], parsed.GetValue(_days));
            return Report(authority, names, IsJson(parsed));
        });
        return command;
    }

    private Command Show()
    {
        var command = new Command("show", "Show who each certificate is for, and when it expires.") { NewJson() };
        command.SetAction(parsed =>
        {
            var folder = new ClusterAuthority(terminal, Home.Of(terminal)).Folder;
            foreach (var authority in folder.Authorities())
                Line("ca", authority, IsJson(parsed));
            foreach (var name in folder.Names())
            {
                using var certificate = folder.Read(name);
                Line(name, certificate, IsJson(parsed));
            }
            return ExitCode.Ok;
        });
        return command;
    }

    private int Report(ClusterAuthority authority, IReadOnlyList<string> names, bool json)
    {
        var folder = authority.Folder.Path;
        if (json) Print.Json(terminal.Out, w =>
        {
            w.WriteString("folder", folder);
            w.WriteStartArray("created");
            foreach (var name in names) w.WriteStringValue(name);
            w.WriteEndArray();
        });
        else terminal.Out.WriteLine($"Created in {folder}: {string.Join(", ", names.Select(name => $"{name}.crt"))}");
        return ExitCode.Ok;
    }

    private void Line(string name, X509Certificate2 certificate, bool json)
    {
        var hosts = CertificateMaker.NamesIn(certificate);
        var left = certificate.NotAfter - terminal.Time.GetUtcNow();
        if (json) Print.Json(terminal.Out, w =>
        {
            w.WriteString("name", name);
            w.WriteString("expires", new DateTimeOffset(certificate.NotAfter).ToUniversalTime());
            w.WriteStartArray("hosts");
            foreach (var host in hosts) w.WriteStringValue(host);
            w.WriteEndArray();
        });
        else terminal.Out.WriteLine(
            $"{name}  expires {certificate.NotAfter:yyyy-MM-dd} ({When(left)})  {string.Join(' ', hosts)}".TrimEnd());
    }

    private static string When(TimeSpan left) => left.TotalHours switch
    {
        <= 0 => "expired",
        < 1 => "in less than an hour",
        < 48 => $"in {Print.Count((long)Math.Round(left.TotalHours), "hour")}",
        _ => $"in {Print.Count(left.Days, "day")}",
    };
}

using System.CommandLine;
using System.Security.Cryptography.X509Certificates;
using OrleansKv.Cli.Certificates;
using OrleansKv.Cli.Clusters;

namespace OrleansKv.Cli.Commands;

/// <summary>certs create, renew and show.</summary>
internal static class CertificateCommands
{
    private const int DefaultDays = 365;

    private static readonly Option<bool> Json = ClientOptions.JsonOption;

    private static readonly Option<string?> Client = new("--client")
    {
        Description = "The certificate of an Orleans client with this name, instead of those of the nodes.",
        HelpName = "name",
    };

    private static readonly Option<string[]> Host = new("--host")
    {
        Description = "Another host name or IP address that HTTP clients use for the nodes; may be repeated.",
        HelpName = "host",
    };

    private static readonly Option<int> Days = new("--days")
    {
        Description = $"How long the certificates are valid (default {DefaultDays}).",
        HelpName = "days",
        DefaultValueFactory = _ => DefaultDays,
    };

    public static Command All(Terminal terminal)
    {
        Days.RequireRange(1, 3650, "days");
        return new("certs", "Create, renew and show the certificates of the cluster.")
        {
            Create(terminal), Renew(terminal), Show(terminal),
        };
    }

    private static Command Create(Terminal terminal)
    {
        const string does = "Create the CA of the cluster, and the certificates that are missing.";
        var command = new Command("create", does) { Client, Host, Days, Json };
        command.SetAction(parsed =>
        {
            var authority = new ClusterAuthority(terminal, Home.Of(terminal));
            var names = authority.Create(parsed.GetValue(Client), parsed.GetValue(Host) ?? [], parsed.GetValue(Days));
            return Report(terminal, authority, names, parsed.GetValue(Json));
        });
        return command;
    }

    private static Command Renew(Terminal terminal)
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
        var command = new Command("renew", "Replace certificates.") { node, Client, Host, Days, ca, Json };
        command.SetAction(parsed =>
        {
            var authority = new ClusterAuthority(terminal, Home.Of(terminal));
            if (parsed.GetValue(ca))
            {
                authority.RenewAuthority();
                return Report(terminal, authority, ["ca"], parsed.GetValue(Json));
            }
            var names = authority.Renew(
                parsed.GetValue(node), parsed.GetValue(Client), parsed.GetValue(Host) ?? [], parsed.GetValue(Days));
            return Report(terminal, authority, names, parsed.GetValue(Json));
        });
        return command;
    }

    private static Command Show(Terminal terminal)
    {
        var command = new Command("show", "Show who each certificate is for, and when it expires.") { Json };
        command.SetAction(parsed =>
        {
            var folder = new ClusterAuthority(terminal, Home.Of(terminal)).Folder;
            foreach (var authority in folder.Authorities())
                Line(terminal, "ca", authority, parsed.GetValue(Json));
            foreach (var name in folder.Names())
            {
                using var certificate = folder.Read(name);
                Line(terminal, name, certificate, parsed.GetValue(Json));
            }
            return ExitCode.Ok;
        });
        return command;
    }

    private static int Report(Terminal terminal, ClusterAuthority authority, IReadOnlyList<string> names, bool json)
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

    private static void Line(Terminal terminal, string name, X509Certificate2 certificate, bool json)
    {
        var hosts = CertificateMaker.NamesIn(certificate);
        var left = (int)(certificate.NotAfter - terminal.Time.GetUtcNow()).TotalDays;
        if (json) Print.Json(terminal.Out, w =>
        {
            w.WriteString("name", name);
            w.WriteString("expires", new DateTimeOffset(certificate.NotAfter).ToUniversalTime());
            w.WriteStartArray("hosts");
            foreach (var host in hosts) w.WriteStringValue(host);
            w.WriteEndArray();
        });
        else terminal.Out.WriteLine(
            $"{name}  expires {certificate.NotAfter:yyyy-MM-dd} (in {left} days)  {string.Join(' ', hosts)}".TrimEnd());
    }
}

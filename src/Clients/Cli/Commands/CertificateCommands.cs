using System.CommandLine;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using OrleansKv.Cli.Certificates;
using OrleansKv.Cli.Clusters;
using static OrleansKv.Cli.Commands.ClientOptions;

namespace OrleansKv.Cli.Commands;

/// <summary>Defines 'kv certs' with its subcommands create, renew and show.</summary>
internal sealed class CertificateCommands(Terminal terminal)
{
    private const int DefaultDays = 365;

    private readonly Option<string?> _client = new("--client")
    {
        Description = "Issue a certificate for this Orleans client instead of for the nodes.",
        HelpName = "name",
    };

    private readonly Option<string[]> _host = new("--host")
    {
        Description = "An additional host name or IP address that HTTP clients use for the nodes; may be repeated.",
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
        return new("certs", "Create, renew and show the cluster's certificates.")
        {
            Create(), Renew(), Show(),
        };
    }

    private Command Create()
    {
        const string does = "Create the cluster's CA and any missing certificates.";
        var command = new Command("create", does) { _client, _host, _days, NewJson() };
        SetAction(command, parsed =>
        {
            var authority = new ClusterAuthority(terminal, Home.Of(terminal));
            var isFirst = authority.Folder.IsUnused;
            var names = authority.Create(
                parsed.GetValue(_client), parsed.GetValue(_host) ?? [], parsed.GetValue(_days));
            if (isFirst && !IsJson(parsed))
                terminal.Error.WriteLine("Created a new CA: ca.crt, and ca.key, which you should keep off the nodes.");
            return Report(authority, names, IsJson(parsed));
        });
        return command;
    }

    private Command Renew()
    {
        var node = new Argument<string?>("node")
        {
            Description = "A, B or C (default: all nodes).",
            Arity = ArgumentArity.ZeroOrOne,
        };
        var ca = new Option<bool>("--ca")
        {
            Description = "Add a new CA for future certificates. Existing certificates stay valid.",
        };
        var command = new Command("renew", "Renew certificates.") { node, _client, _host, _days, ca, NewJson() };
        SetAction(command, parsed =>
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
        var command = new Command("show", "Show each certificate's subject and expiry.") { NewJson() };
        SetAction(command, parsed =>
        {
            var folder = new ClusterAuthority(terminal, Home.Of(terminal)).Folder;
            var authorities = folder.Authorities();
            foreach (var authority in authorities) Line("ca", [authority], authorities, IsJson(parsed));
            var problems = new List<string>();
            foreach (var name in folder.Names())
            {
                try
                {
                    Line(name, folder.Read(name), authorities, IsJson(parsed));
                }
                catch (IOException e)
                {
                    problems.Add(e.Message); // one bad file must not hide that another one expires
                }
            }
            return problems.Count == 0 ? ExitCode.Ok : throw CliException.Usage(string.Join(' ', problems));
        });
        return command;
    }

    /// <summary>
    /// Sets a command's action, and reports its file and certificate errors as usage errors instead of internal ones.
    /// </summary>
    private static void SetAction(Command command, Func<ParseResult, int> action) => command.SetAction(parsed =>
    {
        try
        {
            return action(parsed);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw CliException.Usage(FileOwner.Explain(e));
        }
        catch (CryptographicException e)
        {
            // .NET decodes the extensions of a certificate only when they are used.
            throw CliException.Usage($"A certificate or a key is malformed; 'openssl x509' shows which: {e.Message}");
        }
    });

    private int Report(ClusterAuthority authority, IReadOnlyList<string> names, bool json)
    {
        var folder = authority.Folder.Path;
        if (json) Print.Json(terminal.Out, w =>
        {
            w.WriteString("folder", folder);
            w.WriteStartArray("created");
            foreach (var name in names) w.WriteStringValue(name);
            w.WriteEndArray();
            if (authority.Folder.Replaced is { } copies) w.WriteString("replaced", copies);
        });
        else terminal.Out.WriteLine($"Created in {folder}: {string.Join(", ", names.Select(name => $"{name}.crt"))}");
        if (!json && authority.Folder.Replaced is { } replaced)
            terminal.Error.WriteLine($"The earlier files are in {replaced}: delete them when the new ones work.");
        if (names[0] != CertificateFolder.Authority
            && ExpiryOf(authority.Folder.Read(names[0]), authority.Folder.Authorities()) is (var end, { } issuer))
            Print.Warning(
                terminal, $"The CA '{issuer}' expires on {end:yyyy-MM-dd}, and its certificates with it.", json);
        return ExitCode.Ok;
    }

    /// <param name="bundle">A certificate, and then its intermediate CAs.</param>
    private static CertificateExpiry ExpiryOf(X509Certificate2[] bundle, X509Certificate2Collection authorities) =>
        CertificateChain.Of(bundle[0], bundle, authorities).Expiry;

    private void Line(string name, X509Certificate2[] bundle, X509Certificate2Collection authorities, bool json)
    {
        var hosts = CertificateMaker.NamesIn(bundle[0]);
        var expiry = ExpiryOf(bundle, authorities);
        var when = When(expiry.Time - terminal.Time.GetUtcNow()) + (expiry.Authority is null ? "" : ", with its CA");
        if (json) Print.Json(terminal.Out, w =>
        {
            w.WriteString("name", name);
            w.WriteString("expires", expiry.Time);
            w.WriteStartArray("hosts");
            foreach (var host in hosts) w.WriteStringValue(host);
            w.WriteEndArray();
        });
        else terminal.Out.WriteLine(
            $"{name}  expires {expiry.Time:yyyy-MM-dd} ({when})  {string.Join(' ', hosts)}".TrimEnd());
    }

    private static string When(TimeSpan left) => left.TotalHours switch
    {
        <= 0 => "expired",
        < 1 => "in less than an hour",
        < 48 => $"in {Print.Count((long)Math.Round(left.TotalHours), "hour")}",
        _ => $"in {Print.Count(left.Days, "day")}",
    };
}

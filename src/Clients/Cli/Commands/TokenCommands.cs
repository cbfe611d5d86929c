using System.Buffers.Text;
using System.CommandLine;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using OrleansKv.Cli.Clusters;

namespace OrleansKv.Cli.Commands;

/// <summary>Defines 'kv token' with its subcommands create, list, revoke and bootstrap.</summary>
internal sealed class TokenCommands(Terminal terminal)
{
    private const string Target = "/_/tokens";

    private readonly Option<string?> _out = new("--out")
    {
        Description = "Write the token to this new file, which only you can read, instead of showing it.",
        HelpName = "file",
    };

    public Command All() =>
        new("token", "Create, list and revoke access tokens.")
        {
            Create(), List(), Revoke(), Bootstrap(),
        };

    private Command Create()
    {
        var name = NameArgument();
        var role = new Option<string>("--role")
        {
            Description = "read, write or admin; each includes the ones before it.",
            Required = true,
        };
        role.AcceptOnlyFromAmong("read", "write", "admin");
        var prefix = new Option<string[]>("--prefix")
        {
            Description = "Limit the token to a key prefix, such as app/; may be repeated. Default: all keys.",
        };
        var application = ClientOptions.NewApplication();
        application.Description = "Limit the token to the keys of this application.";
        var command = new Command("create", "Create a token and show it once.")
        {
            name, role, prefix, application, _out,
        };
        return With(command, (parsed, connection, json, cancellation) => CreateAsync(
            connection, parsed.GetRequiredValue(name), parsed.GetRequiredValue(role),
            parsed.GetValue(prefix) ?? [], parsed.GetValue(_out), json, cancellation));
    }

    private Command Bootstrap()
    {
        const string does = "Create the first token, 'admin'. Run this on a node's machine.";
        return With(new("bootstrap", does) { _out }, (parsed, connection, json, cancellation) =>
            connection.Client.Access.Certificate is null
                ? throw CliException.Usage(
                    "You cannot read the private key of any node: run this on the machine of a node, as the user of the"
                    + " node, with KV_HOME as the folder of its cluster file, and without a token.")
                : CreateAsync(connection, "admin", "admin", [], parsed.GetValue(_out), json, cancellation));
    }

    private Command List() => With(
        new("list", "List the tokens, without their secrets."),
        async (_, connection, json, cancellation) =>
        {
            var reply = await connection.Client.SendAndCheckAsync(
                connection.Servers, new(HttpMethod.Get, Target), cancellation);
            using var answer = JsonDocument.Parse(reply.Body);
            foreach (var token in answer.RootElement.GetProperty("tokens").EnumerateArray())
                Show(token, json);
        });

    private Command Revoke()
    {
        var name = NameArgument();
        const string does = "Revoke a token; every node rejects it after 10 seconds at most.";
        return With(new("revoke", does) { name }, async (parsed, connection, json, cancellation) =>
        {
            var revoked = parsed.GetRequiredValue(name);
            var request = KvRequest.Command(HttpMethod.Delete, $"{Target}?name={Uri.EscapeDataString(revoked)}");
            await connection.Client.SendAndCheckAsync(connection.Servers, request, cancellation);
            if (!json) terminal.Out.WriteLine("revoked");
        });
    }

    private async Task CreateAsync(
        Connection connection, string name, string role, string[] prefixes, string? file, bool json,
        CancellationToken cancellation)
    {
        if (prefixes.Contains("")) throw CliException.Usage("--prefix is empty. If you mean every key, write '*'.");
        prefixes = prefixes.Contains("*") ? [] : [.. prefixes.Select(Store.Prefix.Of).Select(PrefixPattern.Of)];
        if (Path.Exists(file))
            throw CliException.Usage(
                $"{file} exists, and may be the only copy of a token: name a new file, and move it there afterwards.");
        var token = NewToken.Make();
        if (file is not null) token.Save(file); // first, so that a token that exists is never lost
        using var body = new MemoryStream();
        using (var writer = new Utf8JsonWriter(body))
            Describe(writer, name, role, prefixes, connection.Client.Access.Application, token);
        var request = new KvRequest(HttpMethod.Post, Target)
        {
            Body = body.ToArray(),
            ContentType = Value.Json,
            IdempotencyKey = token.Hash, // the same token is created once
        };
        try
        {
            await connection.Client.SendAndCheckAsync(connection.Servers, request, cancellation);
        }
        catch (CliException e) when (e.Code == ExitCode.Unknown)
        {
            throw new CliException(e.Code, $"{e.Message} To start over, run 'kv token revoke {name}' first.");
        }
        catch (CliException) when (file is not null)
        {
            File.Delete(file);
            throw;
        }
        if (file is null && json) Print.Json(terminal.Out, w =>
        {
            w.WriteString("name", name);
            w.WriteString("token", token.Text);
        });
        else if (file is null) terminal.Out.WriteLine(token.Text);
        if (json) return;
        if (file is not null) terminal.Error.WriteLine($"The token '{name}' is in {file}.");
        else Devices.ErrorBesideOutput(terminal).WriteLine($"Store the token '{name}' now: it is not shown again.");
    }

    private static void Describe(
        Utf8JsonWriter writer, string name, string role, string[] prefixes, string? application, NewToken token)
    {
        writer.WriteStartObject();
        writer.WriteString("name", name);
        writer.WriteString("hash", token.Hash);
        writer.WriteString("role", role);
        if (application is not null) writer.WriteString("application", application);
        writer.WriteStartArray("prefixes");
        foreach (var prefix in prefixes) writer.WriteStringValue(prefix);
        writer.WriteEndArray();
        writer.WriteEndObject();
    }

    private void Show(JsonElement token, bool json)
    {
        string Text(string name) => token.GetProperty(name).GetString()!;
        var prefixes = token.GetProperty("prefixes").EnumerateArray().Select(p => p.GetString()!).ToArray();
        if (json) Print.Json(terminal.Out, w =>
        {
            w.WriteString("name", Text("name"));
            w.WriteString("role", Text("role"));
            w.WriteStartArray("prefixes");
            foreach (var prefix in prefixes) w.WriteStringValue(prefix);
            w.WriteEndArray();
            w.WriteString("created", Text("created"));
        });
        else terminal.Out.WriteLine(Print.Visible(
            $"{Text("name")}  {Text("role")}  {(prefixes.Length == 0 ? "all keys" : string.Join(' ', prefixes))}"));
        if (prefixes.FirstOrDefault(prefix => prefix.EndsWith('*')) is { } starred)
            Print.Warning(
                terminal,
                $"In '{starred}' of the token '{Text("name")}', the star is part of the keys. If you meant a wildcard, "
                + "create the token again.", json);
    }

    private static Argument<string> NameArgument() =>
        new("name") { Description = "A name for the token: letters, digits and hyphens." };

    private Command With(
        Command command, Func<ParseResult, Connection, bool, CancellationToken, Task> run)
    {
        var client = new ClientOptions();
        client.AddTo(command);
        command.SetAction(async (parsed, cancellation) =>
        {
            var beside = terminal with { Error = Devices.ErrorBesideOutput(terminal) };
            using var connection = client.Connect(parsed, beside);
            await run(parsed, connection, ClientOptions.IsJson(parsed), cancellation);
            return ExitCode.Ok;
        });
        return command;
    }
}

/// <summary>A new token. The nodes get only its hash.</summary>
internal sealed record NewToken(string Text)
{
    /// <summary>The prefix of every token, which lets secret scanners recognize a leaked one.</summary>
    private const string Mark = "okv_";

    private const int Bytes = 32;

    public string Hash => Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(Text)));

    public static NewToken Make() => new(Mark + Base64Url.EncodeToString(RandomNumberGenerator.GetBytes(Bytes)));

    /// <summary>Writes the token to a new file that only this user can read. Fails if the file exists.</summary>
    public void Save(string path)
    {
        var options = new FileStreamOptions { Mode = FileMode.CreateNew, Access = FileAccess.Write };
        if (!OperatingSystem.IsWindows()) options.UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite;
        using var file = new FileStream(path, options);
        file.Write(Encoding.UTF8.GetBytes(Text + "\n"));
        file.Flush(flushToDisk: true);
    }
}

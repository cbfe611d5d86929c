using System.Diagnostics;
using System.Net.Http.Json;
using System.Net.WebSockets;
using System.Text.Json;

namespace OrleansKv.Processes;

/// <summary>
/// A page that is used as a person uses it: by looking, clicking and typing. Speaks the DevTools protocol with
/// Chromium; what must appear may take its time.
/// </summary>
internal sealed class Browser : IAsyncDisposable
{
    /// <summary>
    /// The visible elements of a selector that contain a text. A page without its styles is not ready: a click would
    /// miss what they move.
    /// </summary>
    private const string Find = """
        const find = (selector, text) => document.readyState !== 'complete' ? [] :
          [...document.querySelectorAll(selector)].filter(
            element => element.checkVisibility() && (element.value || element.textContent).includes(text));
        """;

    private readonly Process _process;
    private readonly string _profile;
    private readonly ClientWebSocket _socket = new();
    private int _calls;

    private Browser(Process process, string profile) => (_process, _profile) = (process, profile);

    public static async Task<Browser> OpenAsync(string url)
    {
        var profile = Directory.CreateDirectory(Path.Combine(Reaper.Folder, $"{Guid.NewGuid():N}")).FullName;
        var start = new ProcessStartInfo(Chromium.Path!)
        {
            ArgumentList =
            {
                "--headless=new", "--disable-gpu", "--no-first-run", "--remote-debugging-port=0",
                "--ignore-certificate-errors", // a cluster with TLS has an authority of its own
                $"--user-data-dir={profile}", "about:blank",
            },
            RedirectStandardError = true,
        };
        // Chromium refuses to run as root within its sandbox.
        if (Environment.IsPrivilegedProcess) start.ArgumentList.Insert(0, "--no-sandbox");
        var process = Process.Start(start)!;
        Reaper.Watch(process.Id);
        var browser = new Browser(process, profile);
        await browser.ConnectAsync();
        await browser.CallAsync("Page.navigate", new { url });
        return browser;
    }

    /// <summary>Whether an element with this text is visible now; none is while another page is opening.</summary>
    public async Task<bool> ShowsAsync(string selector, string text = "")
    {
        try
        {
            return (await FindAsync(selector, text, "length")).GetInt32() > 0;
        }
        catch (InvalidOperationException e) when (e.Message.Contains("navigated", StringComparison.Ordinal))
        {
            return false;
        }
    }

    /// <summary>Waits until such an element is visible.</summary>
    public async Task SeesAsync(string selector, string text = "")
    {
        try
        {
            await Poll.UntilAsync($"{selector} shows '{text}'", () => ShowsAsync(selector, text));
        }
        catch (TimeoutException late)
        {
            var page = await FindAsync("body", "", "map(element => element.innerText)[0]");
            throw new TimeoutException($"{late.Message}. The page shows:\n{page}");
        }
    }

    /// <summary>Waits for such an element, and clicks the first one.</summary>
    public async Task ClickAsync(string selector, string text = "")
    {
        await SeesAsync(selector, text);
        var place = await FindAsync(selector, text, """
            slice(0, 1).map(element => {
              element.scrollIntoView({ block: 'center' });
              const { x, y, width, height } = element.getBoundingClientRect();
              return [x + width / 2, y + height / 2];
            })[0]
            """);
        foreach (var type in new[] { "mousePressed", "mouseReleased" })
            await CallAsync("Input.dispatchMouseEvent", new
            {
                type,
                x = place[0].GetDouble(),
                y = place[1].GetDouble(),
                button = "left",
                clickCount = 1,
            });
    }

    /// <summary>Types into the field that has the focus.</summary>
    public Task TypeAsync(string text) => CallAsync("Input.insertText", new { text });

    public Task ResizeAsync(int width) => CallAsync(
        "Emulation.setDeviceMetricsOverride", new { width, height = 800, deviceScaleFactor = 1, mobile = true });

    /// <summary>Selects all text of a field, and types over it.</summary>
    public async Task ReplaceAsync(string selector, string text)
    {
        await ClickAsync(selector);
        await RunAsync("document.activeElement.select()");
        await TypeAsync(text);
    }

    /// <summary>Runs a script in the page.</summary>
    public Task RunAsync(string script) => CallAsync("Runtime.evaluate", new { expression = script });

    /// <summary>Runs an expression in the page, and waits for its result if it is a promise.</summary>
    public async Task<string> EvaluateAsync(string expression)
    {
        var answer = await CallAsync("Runtime.evaluate", new { expression, awaitPromise = true, returnByValue = true });
        return answer.TryGetProperty("exceptionDetails", out var failure)
            ? throw new InvalidOperationException($"{failure}")
            : $"{answer.GetProperty("result").GetProperty("value")}";
    }

    /// <summary>Reloads the page, unless the browser asks first; then it stays.</summary>
    /// <returns>Whether the browser asked.</returns>
    public async Task<bool> AsksBeforeReloadAsync()
    {
        await CallAsync("Page.enable", new { });
        await SendAsync("Page.reload", new { });
        while (true)
        {
            if (!(await ReceiveAsync().Soon()).TryGetProperty("method", out var method)) continue;
            if (method.ValueEquals("Page.frameNavigated")) return false;
            if (!method.ValueEquals("Page.javascriptDialogOpening")) continue;
            await CallAsync("Page.handleJavaScriptDialog", new { accept = false });
            return true;
        }
    }

    /// <summary>Reloads the page, and returns once the old one is gone.</summary>
    public async Task ReloadAsync() => Assert.False(await AsksBeforeReloadAsync());

    /// <summary>Changes the end of the address.</summary>
    public Task GoToAsync(string fragment) => RunAsync($"location.hash = {JsonSerializer.Serialize(fragment)}");

    /// <summary>Chooses a file in the first field that the selector finds.</summary>
    public async Task ChooseAsync(string selector, string file)
    {
        await SeesAsync(selector);
        var expression = $"document.querySelector({JsonSerializer.Serialize(selector)})";
        var field = await CallAsync("Runtime.evaluate", new { expression });
        var objectId = field.GetProperty("result").GetProperty("objectId").GetString();
        await CallAsync("DOM.setFileInputFiles", new { files = new[] { file }, objectId });
    }

    /// <summary>Opens the same address in another tab, as a link does that the user clicks.</summary>
    public Task OpenCopyAsync() =>
        CallAsync("Runtime.evaluate", new { expression = "void open(location.href)", userGesture = true });

    /// <summary>The page does not receive the answer to its next PUT, which is carried out.</summary>
    public Task LoseNextAnswerAsync() => RunAsync("""
        { const send = window.fetch;
          window.fetch = async (path, options) => {
            const answer = await send(path, options);
            if (options.method !== 'PUT') return answer;
            window.fetch = send;
            throw new TypeError('The answer is lost.');
          }; }
        """);

    public async ValueTask DisposeAsync()
    {
        _socket.Dispose();
        _process.Kill(entireProcessTree: true);
        await _process.WaitForExitAsync();
        Reaper.Forget(_process.Id);
        _process.Dispose();
        // Its children may still write for a moment after they were killed; the rest goes with the tests' folder.
        try
        {
            Directory.Delete(_profile, recursive: true);
        }
        catch (IOException)
        {
        }
    }

    private async Task ConnectAsync()
    {
        const string Announced = "DevTools listening on ws://";
        string? line;
        do line = await _process.StandardError.ReadLineAsync().Soon();
        while (line?.StartsWith(Announced, StringComparison.Ordinal) == false);
        var host = (line ?? throw new InvalidOperationException("Chromium ended."))[Announced.Length..].Split('/')[0];
        _ = _process.StandardError.ReadToEndAsync(); // a full pipe would stop it
        using var http = new HttpClient();
        var targets = await http.GetFromJsonAsync<JsonElement>($"http://{host}/json/list");
        var page = targets.EnumerateArray().First(target => target.GetProperty("type").ValueEquals("page"));
        await _socket.ConnectAsync(new(page.GetProperty("webSocketDebuggerUrl").GetString()!), default).Soon();
    }

    /// <param name="then">What to do with the array of elements.</param>
    private async Task<JsonElement> FindAsync(string selector, string text, string then)
    {
        var (where, what) = (JsonSerializer.Serialize(selector), JsonSerializer.Serialize(text));
        var answer = await CallAsync("Runtime.evaluate", new
        {
            expression = $"{{ {Find} find({where}, {what}).{then} }}",
            returnByValue = true,
        });
        return answer.TryGetProperty("exceptionDetails", out var failure)
            ? throw new InvalidOperationException($"{failure}")
            : answer.GetProperty("result").GetProperty("value");
    }

    /// <summary>One call at a time; what the browser reports in between is of no interest.</summary>
    private async Task<JsonElement> CallAsync(string method, object parameters)
    {
        var call = await SendAsync(method, parameters);
        while (true)
        {
            var message = await ReceiveAsync().Soon();
            if (!message.TryGetProperty("id", out var id) || id.GetInt32() != call) continue;
            return message.TryGetProperty("result", out var result)
                ? result
                : throw new InvalidOperationException($"{method}: {message}");
        }
    }

    /// <returns>The id of the call.</returns>
    private async Task<int> SendAsync(string method, object parameters)
    {
        var bytes = JsonSerializer.SerializeToUtf8Bytes(new { id = ++_calls, method, @params = parameters });
        await _socket.SendAsync(bytes, WebSocketMessageType.Text, true, default).Soon();
        return _calls;
    }

    private async Task<JsonElement> ReceiveAsync()
    {
        using var message = new MemoryStream();
        var part = new byte[16 * 1024];
        while (true)
        {
            var received = await _socket.ReceiveAsync(part, default);
            message.Write(part, 0, received.Count);
            if (received.EndOfMessage) return JsonDocument.Parse(message.ToArray()).RootElement;
        }
    }
}

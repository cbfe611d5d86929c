using System.Collections.Concurrent;
using System.Net;

namespace OrleansKv.Processes;

/// <summary>A web server on loopback with files in memory, in place of a service that tools ask.</summary>
public sealed class FileServer : IDisposable
{
    private readonly HttpListener _listener = new();
    private readonly ConcurrentDictionary<string, (byte[] Content, string Type)> _files = [];
    private readonly Task _serving;

    public FileServer()
    {
        _listener.Prefixes.Add($"http://{Address}/");
        _listener.Start();
        _serving = ServeAsync();
    }

    public string Address { get; } = $"localhost:{FreePorts.NextRange(1)}";

    public void Add(string path, byte[] content, string type = "application/octet-stream") =>
        _files[path] = (content, type);

    public void Dispose()
    {
        // Not Stop first: Close would then bind the port again, which a process that is just starting may still hold.
        _listener.Close();
        _serving.Wait(Poll.Patience);
    }

    private async Task ServeAsync()
    {
        try
        {
            while (true)
            {
                var context = await _listener.GetContextAsync();
                using var response = context.Response;
                if (_files.TryGetValue(context.Request.Url!.AbsolutePath, out var file))
                {
                    response.ContentType = file.Type;
                    response.ContentLength64 = file.Content.Length;
                    if (context.Request.HttpMethod != "HEAD") await response.OutputStream.WriteAsync(file.Content);
                }
                else response.StatusCode = 404;
            }
        }
        catch (Exception e) when (e is HttpListenerException or ObjectDisposedException)
        {
            // Stopped.
        }
    }
}

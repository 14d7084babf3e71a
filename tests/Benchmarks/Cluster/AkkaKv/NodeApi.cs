using System.Globalization;
using System.Text;
using System.Text.Json;

namespace AkkaKv.Benchmarks;

/// <summary>The nodes' HTTP API. Responses are read as untyped JSON, because the nodes may belong to another release.</summary>
internal sealed class NodeApi(CancellationToken stop) : IDisposable
{
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });

    public Task<JsonElement> GetAsync(NodeSlot node, string path) => SendAsync(HttpMethod.Get, node, path);

    public Task<JsonElement> PostAsync(NodeSlot node, string path) => SendAsync(HttpMethod.Post, node, path);

    /// <summary>Returns null if the node is not listening yet, or responds with an error.</summary>
    public async Task<JsonElement?> TryGetAsync(NodeSlot node, string path)
    {
        try
        {
            return await GetAsync(node, path);
        }
        catch (HttpRequestException)
        {
            return null;
        }
    }

    public async Task<bool> IsReadyAsync(NodeSlot node)
    {
        try
        {
            using var response = await _http.GetAsync(new Uri(node.HttpAddress, "health/ready"), stop);
            return response.IsSuccessStatusCode;
        }
        catch (HttpRequestException)
        {
            return false;
        }
    }

    /// <summary>Returns each Prometheus metric, summed over its labels and the nodes.</summary>
    public async Task<Dictionary<string, double>> MetricsAsync(IEnumerable<NodeSlot> nodes)
    {
        var sums = new Dictionary<string, double>();
        var texts = await Task.WhenAll(nodes.Select(node => _http.GetStringAsync(new Uri(node.HttpAddress, "metrics"), stop)));
        foreach (var line in texts.SelectMany(text => text.Split('\n')).Where(line => line is [not '#', ..]))
        {
            var name = line[..line.IndexOfAny(['{', ' '])];
            var text = line[Math.Max(name.Length, line.LastIndexOf('}') + 1)..].TrimStart().Split(' ')[0];
            if (double.TryParse(text, CultureInfo.InvariantCulture, out var value))
                sums[name] = sums.GetValueOrDefault(name) + value;
        }

        return sums;
    }

    /// <summary>Returns one page of a listing, and the cursor of the next page if there is one.</summary>
    public async Task<(List<string> Keys, string? Cursor)> ListAsync(NodeSlot node, string query)
    {
        using var response = await _http.GetAsync(new Uri(node.HttpAddress, $"kv?{query}"), stop);
        var lines = Encoding.UTF8.GetString(await BodyOfAsync(response)).Split('\n', StringSplitOptions.RemoveEmptyEntries);
        return (
            [.. lines.Select(line => JsonElement.Parse(line).GetProperty("key").GetString()!)],
            response.Headers.TryGetValues("X-AkkaKv-Cursor", out var cursors) ? cursors.First() : null);
    }

    public void Dispose() => _http.Dispose();

    private async Task<JsonElement> SendAsync(HttpMethod method, NodeSlot node, string path)
    {
        using var request = new HttpRequestMessage(method, new Uri(node.HttpAddress, path));
        using var response = await _http.SendAsync(request, stop);
        return JsonElement.Parse(await BodyOfAsync(response));
    }

    private async Task<byte[]> BodyOfAsync(HttpResponseMessage response)
    {
        var body = await response.Content.ReadAsByteArrayAsync(stop);
        return response.IsSuccessStatusCode
            ? body
            : throw new HttpRequestException(
                $"{response.RequestMessage!.RequestUri} returned {(int)response.StatusCode}: {Encoding.UTF8.GetString(body)}");
    }
}

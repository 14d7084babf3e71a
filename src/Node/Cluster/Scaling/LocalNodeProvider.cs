using System.Globalization;
using System.Net.Http.Headers;
using System.Text.Json;

namespace AkkaKv.Node;

/// <summary>
/// Scales a cluster run by <c>akkakv dev --autoscale</c>. That command starts and stops the node processes. It accepts HTTP requests on the
/// loopback interface, authenticated by a token that it writes to the nodes' configuration.
/// </summary>
internal sealed class LocalNodeProvider : INodeProvider
{
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(10);

    private readonly HttpClient _http;
    private readonly Uri _nodes;

    /// <summary>Connects to the <c>dev</c> command at the URL of the settings.</summary>
    public LocalNodeProvider(LocalProviderSettings settings)
    {
        _nodes = new Uri(new Uri(settings.Url), "/nodes");
        _http = new HttpClient { Timeout = Limit };
        _http.DefaultRequestHeaders.Authorization = new AuthenticationHeaderValue("Bearer", settings.Token);
    }

    /// <inheritdoc/>
    public NodeNames Names { get; } = new("n", FirstSuffix: 1);

    /// <inheritdoc/>
    public async Task<int> CountAsync(CancellationToken cancellation)
    {
        using var response = await _http.GetAsync(_nodes, cancellation).ConfigureAwait(false);
        var body = await BodyAsync(response, cancellation).ConfigureAwait(false);
        using var json = JsonDocument.Parse(body);
        return json.RootElement.GetProperty("nodes").GetInt32();
    }

    /// <inheritdoc/>
    public async Task ChangeAsync(int from, int to, string reason, CancellationToken cancellation)
    {
        var target = string.Create(CultureInfo.InvariantCulture, $"?from={from}&to={to}&reason={Uri.EscapeDataString(reason)}");
        using var response = await _http.PutAsync(new Uri(_nodes, target), null, cancellation).ConfigureAwait(false);
        await BodyAsync(response, cancellation).ConfigureAwait(false);
    }

    /// <inheritdoc/>
    public void Dispose() => _http.Dispose();

    private static async Task<string> BodyAsync(HttpResponseMessage response, CancellationToken cancellation)
    {
        var body = await response.Content.ReadAsStringAsync(cancellation).ConfigureAwait(false);
        return response.IsSuccessStatusCode
            ? body
            : throw new NodeProviderException($"'akkakv dev' returned {(int)response.StatusCode}: {body}");
    }
}

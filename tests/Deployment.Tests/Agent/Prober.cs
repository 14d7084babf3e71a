using System.Diagnostics.CodeAnalysis;
using k8s.Models;

namespace AkkaKv.Deployment.Tests;

/// <summary>Runs the startup, liveness and readiness probes of one run of a container, with their periods, timeouts and thresholds.</summary>
internal sealed class Prober : IAsyncDisposable
{
    private readonly V1Container _container;
    private readonly string _address;
    private readonly CancellationTokenSource _stop = new();
    private readonly Task _probing;

    [SuppressMessage("Security", "CA5359", Justification = "The kubelet does not verify the certificate of an HTTPS probe.")]
    private readonly HttpClient _http = new(new SocketsHttpHandler
    {
        UseProxy = false,
        PooledConnectionLifetime = TimeSpan.Zero,
        SslOptions = { RemoteCertificateValidationCallback = (_, _, _, _) => true },
    });

    private volatile bool _isReady;
    private volatile bool _hasFailed;

    public Prober(V1Container container, string address)
    {
        _container = container;
        _address = address;
        _probing = RunAsync();
    }

    public bool IsReady => _isReady;

    /// <summary>Whether the startup or liveness probe has failed, so that the container must be restarted.</summary>
    public bool HasFailed => _hasFailed;

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _probing;
        _http.Dispose();
        _stop.Dispose();
    }

    private async Task RunAsync()
    {
        try
        {
            _hasFailed = !await ResultsOf(_container.StartupProbe).FirstAsync();
            if (!_hasFailed) await Task.WhenAll(WatchLivenessAsync(), WatchReadinessAsync());
        }
        catch (OperationCanceledException) when (_stop.IsCancellationRequested)
        {
        }
    }

    private async Task WatchLivenessAsync() => _hasFailed = await ResultsOf(_container.LivenessProbe).ContainsAsync(false);

    private async Task WatchReadinessAsync()
    {
        await foreach (var result in ResultsOf(_container.ReadinessProbe)) _isReady = result;
    }

    /// <summary>Yields true for each success, and false for each failure from the threshold on. A probe that is not defined succeeds.</summary>
    private async IAsyncEnumerable<bool> ResultsOf(V1Probe? probe)
    {
        if (probe is null)
        {
            yield return true;
            yield break;
        }

        using var period = new PeriodicTimer(TimeSpan.FromSeconds(probe.PeriodSeconds!.Value));
        var failures = 0;
        do
        {
            failures = await SucceedsAsync(probe) ? 0 : failures + 1;
            if (failures == 0 || failures >= probe.FailureThreshold) yield return failures == 0;
        }
        while (await period.WaitForNextTickAsync(_stop.Token));
    }

    private async Task<bool> SucceedsAsync(V1Probe probe)
    {
        var port = _container.Ports.Single(port => port.Name == probe.HttpGet.Port.Value).ContainerPort;
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(_stop.Token);
        timeout.CancelAfter(TimeSpan.FromSeconds(probe.TimeoutSeconds!.Value));
        try
        {
            using var response = await _http.GetAsync(new Uri($"{probe.HttpGet.Scheme}://{_address}:{port}{probe.HttpGet.Path}"), timeout.Token);
            return response.IsSuccessStatusCode;
        }
        catch (Exception e) when (e is HttpRequestException or OperationCanceledException)
        {
            return false;
        }
    }
}

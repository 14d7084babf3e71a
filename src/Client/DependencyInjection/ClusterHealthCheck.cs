using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace AkkaKv.Protocol;

/// <summary>
/// Reads a key. A failure reports <i>degraded</i>, not <i>unhealthy</i>: a liveness probe would restart the application, which would not
/// bring the cluster back.
/// </summary>
internal sealed class ClusterHealthCheck(IAkkaKvClient client) : IHealthCheck
{
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(2);

    /// <summary>It needs no grant, and does not need to exist.</summary>
    private static readonly ReadOnlyMemory<byte> Key = SharedKeys.RunningBackups.ToArray();

    /// <inheritdoc/>
    public async Task<HealthCheckResult> CheckHealthAsync(HealthCheckContext context, CancellationToken cancellationToken = default)
    {
        var reply = await ReadAsync(cancellationToken).ConfigureAwait(false);
        if (reply is RequestFailure failure) return new HealthCheckResult(context.Registration.FailureStatus, failure.Message);
        if (client.DataCenter is not { IsFailedOver: true } dataCenter) return HealthCheckResult.Healthy();
        var reason = dataCenter.StayReason is null ? "" : $" It stays because {dataCenter.StayReason}.";
        return HealthCheckResult.Degraded(
            $"The client has failed over from data center {dataCenter.Home} to {dataCenter.Current}.{reason}");
    }

    private Task<ClientReply> ReadAsync(CancellationToken cancellationToken)
    {
        var get = new Get(Key) { Timeout = client.Options.Timeout < Limit ? client.Options.Timeout : Limit, IsStrict = true };
        return client is LaneClient network ? network.CheckAsync(get, cancellationToken) : client.SendAsync(get, cancellationToken);
    }
}

using System.Globalization;
using System.Text;

namespace AkkaKv.Protocol;

/// <summary>Lets only one process at a time trim a journal. Each instance serves one trim.</summary>
/// <remarks>
/// <para>Two trims can merge overlapping runs of rows, and each then removes the row that the other has extended.</para>
/// <para>The lease needs no strong key. A process writes its claim, and holds the lease if it then reads no other. Quorums overlap, so of
/// two concurrent claimants, at least one sees both siblings and gives up.</para>
/// <para>The value is <c>END HOLDER</c>, with the end in Unix milliseconds. After a trim, it tells when that has finished.</para>
/// </remarks>
internal sealed class TrimLease(PersistenceRequests requests, PersistenceSettings settings, Guid holder, Func<DateTimeOffset> now)
{
    /// <summary>Exceeds <see cref="RenewalInterval"/> by enough for writes in flight and for differences between clocks.</summary>
    public static readonly TimeSpan Duration = TimeSpan.FromMinutes(5);

    private static readonly TimeSpan RenewalInterval = TimeSpan.FromMinutes(1);

    private readonly byte[] _key = UnicodeText.ToUtf8($"{settings.KeyPrefix}trim/lease");
    private readonly string _suffix = $" {holder:N}";
    private PersistenceOperation _renewed;

    /// <summary>Returns false if another process holds the lease, or has held it within <paramref name="pause"/>.</summary>
    /// <exception cref="AkkaKvException">The cluster failed.</exception>
    public async Task<bool> TryAcquireAsync(TimeSpan pause, CancellationToken cancellationToken)
    {
        var (claims, context) = await ReadAsync(cancellationToken).ConfigureAwait(false);
        var latestEnd = (now() - pause).ToUnixTimeMilliseconds();
        return claims.All(claim => IsOwn(claim) || EndOf(claim) <= latestEnd)
            && await TryClaimAsync(Duration, context, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Must precede each change to an index. Renews the lease when that is due.</summary>
    /// <exception cref="AkkaKvException">The cluster failed, or another process has claimed the lease since it was acquired.</exception>
    public async Task KeepAsync(CancellationToken cancellationToken)
    {
        if (requests.Elapsed(_renewed) < RenewalInterval || await TryExtendAsync(Duration, cancellationToken).ConfigureAwait(false)) return;
        throw new AkkaKvException(new NotReady("another process has taken over the trim of this journal"));
    }

    /// <summary>Ends the lease after a trim that has no writes in flight. Any other lets it expire.</summary>
    /// <exception cref="AkkaKvException">The cluster failed.</exception>
    public Task ReleaseAsync(CancellationToken cancellationToken) => TryExtendAsync(TimeSpan.Zero, cancellationToken);

    private static long EndOf(string claim) => long.TryParse(claim.Split(' ')[0], CultureInfo.InvariantCulture, out var end) ? end : 0;

    private bool IsOwn(string claim) => claim.EndsWith(_suffix, StringComparison.Ordinal);

    private bool IsHeld(List<string> claims) => claims.Count > 0 && claims.TrueForAll(IsOwn);

    private async Task<bool> TryExtendAsync(TimeSpan duration, CancellationToken cancellationToken)
    {
        var (claims, context) = await ReadAsync(cancellationToken).ConfigureAwait(false);
        return IsHeld(claims) && await TryClaimAsync(duration, context, cancellationToken).ConfigureAwait(false);
    }

    private async Task<bool> TryClaimAsync(TimeSpan duration, ReadOnlyMemory<byte> context, CancellationToken cancellationToken)
    {
        var operation = requests.Begin(cancellationToken);
        var claim = (now() + duration).ToUnixTimeMilliseconds().ToString(CultureInfo.InvariantCulture) + _suffix;
        // The read decides, because a put that is rejected may have succeeded in an earlier attempt.
        await requests.PutAsync(_key, Encoding.UTF8.GetBytes(claim), context, operation).ConfigureAwait(false);
        var (claims, _) = await ReadAsync(cancellationToken).ConfigureAwait(false);
        if (!IsHeld(claims) || !claims.Contains(claim)) return false;
        _renewed = operation;
        return true;
    }

    private async Task<(List<string> Claims, ReadOnlyMemory<byte> Context)> ReadAsync(CancellationToken cancellationToken)
    {
        var reply = await requests.GetAsync(_key, requests.Begin(cancellationToken)).ConfigureAwait(false);
        if (reply is not Found found) return ([], ((NotFound)reply).Context);
        var claims = found.Versions.Where(version => !version.IsDeleted).Select(version => Encoding.UTF8.GetString(version.Value.Span));
        return ([.. claims], found.Context);
    }
}

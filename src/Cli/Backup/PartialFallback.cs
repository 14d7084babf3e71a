using AkkaKv.Node;
using AkkaKv.Protocol;

namespace AkkaKv.Cli;

/// <summary>Continues a backup as a partial one if too many nodes stay unreadable for a request's whole timeout. Thread-safe.</summary>
/// <remarks>It first does without those nodes' writes. If that fails too, it also does without majorities and the snapshot.</remarks>
/// <param name="source">The cluster.</param>
/// <param name="backup">The backup.</param>
internal sealed class PartialFallback(IBackupSource source, BackupManifest backup)
{
    private volatile bool _hasGaps;
    private volatile bool _isUnconfirmed = backup.Gaps is { IsUnconfirmed: true };

    /// <summary>True once the backup is partial, so that further ranges need not wait for the unreadable nodes.</summary>
    public bool IsActive => _hasGaps || _isUnconfirmed;

    public bool IsUnconfirmed => _isUnconfirmed;

    public static bool IsIncomplete(CliException failure) => failure.Error == BackupErrors.Incomplete;

    /// <summary>True if the backup may continue without majorities. A local backup starts over in that mode instead.</summary>
    public async Task<bool> AllowsUnconfirmedAsync(CancellationToken cancellation)
    {
        var ring = backup.DecodeRing();
        var hasStrongKeys = ring.Features.Contains(NodeFeature.Transactions) || ring.Features.Contains(NodeFeature.StrongKeys);
        return backup.Local is null && hasStrongKeys && await AllowsGapsAsync(cancellation);
    }

    /// <summary>True unless the <see cref="LocalFallback"/> has a better scope for the backup.</summary>
    public async Task<bool> AllowsGapsAsync(CancellationToken cancellation)
    {
        if (backup.Local is { HasMajority: false } local) return local.Mode == LocalBackupModes.Unconfirmed;
        return LocalScope.AreAlike(backup.Local, (await source.DescribeAsync(backup: null, cancellation)).Local);
    }

    /// <summary>Exports a range from the readable nodes. Returns the changes and states, and what they may lack.</summary>
    /// <param name="range">The tokens.</param>
    /// <param name="known">The parent's encoded states.</param>
    /// <param name="cancellation">Cancels the requests.</param>
    /// <exception cref="InvalidDataException">The response is truncated.</exception>
    public async Task<(ReadOnlyMemory<byte> Response, BackupGaps? Gaps)> ExportAsync(
        TokenSpan range, ReadOnlyMemory<byte> known, CancellationToken cancellation)
    {
        if (!_isUnconfirmed)
        {
            try
            {
                return await SendAsync(range, known, isUnconfirmed: false, cancellation);
            }
            catch (CliException e) when (IsIncomplete(e))
            {
                if (!await AllowsUnconfirmedAsync(cancellation)) throw;
            }
        }

        var (response, gaps) = await SendAsync(range, known, isUnconfirmed: true, cancellation);
        _isUnconfirmed = true;
        return (response, BackupGaps.Union(gaps, BackupGaps.Unconfirmed));
    }

    private async Task<(ReadOnlyMemory<byte> Response, BackupGaps? Gaps)> SendAsync(
        TokenSpan range, ReadOnlyMemory<byte> known, bool isUnconfirmed, CancellationToken cancellation)
    {
        var response = await source.ExportPartialAsync(backup, range, known, isUnconfirmed, cancellation);
        var gaps = BackupGaps.Of(ExportGap.Read(ref response));
        if (gaps is not null) _hasGaps = true;
        return (response, gaps);
    }
}

using System.Globalization;
using System.Runtime.CompilerServices;
using AkkaKv.Protocol;

namespace AkkaKv.Testing;

/// <summary>The changes to a replica's keys after a position.</summary>
/// <param name="Events">The current state of each changed key, and the position of its last change.</param>
/// <param name="Position">The position after these changes.</param>
/// <param name="NextExpiry">When the next watched value expires; null if none does.</param>
/// <param name="WhenWritten">Completes at the next write, or when the replica closes.</param>
internal sealed record MemoryChanges(
    List<(WatchEvent Event, long Position)> Events, long Position, DateTimeOffset? NextExpiry, Task WhenWritten);

/// <summary>
/// A watch of an in-memory replica. Its token is a position in the replica's sequence of changes. Rows are never purged, so a token stays
/// valid for as long as the replica exists.
/// </summary>
internal static class MemoryWatch
{
    /// <summary>The size of a real node's pages.</summary>
    private const int PageKeys = 255;

    /// <summary>Timers cannot wait as long as the longest TTL.</summary>
    private static readonly TimeSpan LongestWait = TimeSpan.FromDays(1);

    public static async IAsyncEnumerable<WatchBatch> ReadAsync(
        MemoryReplica replica, WatchKeys request, TimeProvider time, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(request);
        cancellationToken.ThrowIfCancellationRequested();
        if (RequestLimits.Validate(request, 0) is { } invalid) throw ResumingWatch.ExceptionOf(invalid, request);
        var isNew = request.ResumeToken.Length == 0;
        var position = isNew ? null : PositionOf(replica, request);
        var changes = replica.ChangesOf(request, position ?? (isNew && !request.IncludesExisting ? long.MaxValue : null));
        var isFeedConsumer = !request.Part.IsWhole;
        // Like a real node, the replica gives the consumer of a feed a token before the first key.
        if (isFeedConsumer && isNew && request.IncludesExisting) yield return BatchOf([], position: 0);
        if (!isNew && position is null) changes.Events.Insert(0, (new WatchReset(WatchResetReason.TokenExpired), 0));
        changes.Events.Add((new WatchCaughtUp(), changes.Position));
        while (true)
        {
            if (isFeedConsumer)
            {
                // In the order of their positions, the token of each page covers the earlier pages.
                foreach (var page in changes.Events.OrderBy(item => item.Position).Chunk(PageKeys))
                    yield return BatchOf(page, page[^1].Position);
            }
            else if (changes.Events.Count > 0)
            {
                yield return BatchOf(changes.Events, changes.Position);
            }

            await WaitAsync(changes, time, cancellationToken).ConfigureAwait(false);
            changes = replica.ChangesOf(request, changes.Position);
        }

        WatchBatch BatchOf(IEnumerable<(WatchEvent Event, long Position)> events, long position) =>
            new([.. events.Select(item => item.Event)], FormattableString.Invariant($"{replica.Instance:N}-{position}"));
    }

    /// <summary>Returns null for a token from another replica.</summary>
    private static long? PositionOf(MemoryReplica replica, WatchKeys request) =>
        request.ResumeToken.Split('-') is [var issuer, var number] && Guid.TryParse(issuer, out var instance)
        && long.TryParse(number, NumberStyles.None, CultureInfo.InvariantCulture, out var position)
            ? (instance == replica.Instance ? position : null)
            : throw ResumingWatch.ExceptionOf(new BadRequest("The resume token is invalid. Use a token from an earlier watch."), request);

    private static async Task WaitAsync(MemoryChanges changes, TimeProvider time, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        var expired = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var wait = changes.NextExpiry is { } end
            ? TimeSpan.FromTicks(Math.Clamp((end - time.GetUtcNow()).Ticks, TimeSpan.TicksPerMillisecond, LongestWait.Ticks))
            : Timeout.InfiniteTimeSpan;
        using var timer = time.CreateTimer(_ => expired.TrySetResult(), null, wait, Timeout.InfiniteTimeSpan);
        // A test may have advanced its clock before the timer existed.
        if (time.GetUtcNow() >= changes.NextExpiry) return;
        await Task.WhenAny(changes.WhenWritten, expired.Task).WaitAsync(cancellationToken).ConfigureAwait(false);
    }
}

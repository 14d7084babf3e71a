using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Completes a page whose keys have intents. Their transactions may have been acknowledged, so each such key is read again through the
/// router, which waits for the outcome.
/// </summary>
internal sealed class ListedIntents(
    Coordinator coordinator, Operation listing, ScanRow?[] rows, bool omitsValues, Func<ImmutableArray<ScanRow>, ClientReply> toPage,
    bool returnsHeads)
    : Operation(coordinator, listing.Ticket, coordinator.Ring!, listing.Deadline)
{
    private const string PendingETag = "pending";

    private int _reading;

    protected override TokenRange Tokens => TokenRange.All;

    /// <summary>The row that stands for a key until it has been read again. It reserves the space of the larger value.</summary>
    public static Found Placeholder(Register register)
    {
        var staged = register.Intent?.Value?.Bytes ?? default;
        var value = new VersionedValue(staged.Length > register.Value.Length ? staged : register.Value, register.ContentType, false, "");
        return new Found([value], default, PendingETag, register.Version, IsSloppy: false);
    }

    public static bool IsPlaceholder(Found row) => row.ETag == PendingETag;

    /// <summary>Ends a listing, and responds once its rows contain no <see cref="Placeholder"/>.</summary>
    public static void Respond(
        Coordinator coordinator, Operation listing, ImmutableArray<ScanRow> rows, bool omitsValues,
        Func<ImmutableArray<ScanRow>, ClientReply> toPage, bool returnsHeads = false)
    {
        coordinator.CancelRequests(listing);
        if (rows.Any(IsPending))
            coordinator.Continue(listing, new ListedIntents(coordinator, listing, [.. rows], omitsValues, toPage, returnsHeads));
        else if (returnsHeads) coordinator.RespondAndEnd(listing, toPage(rows));
        else ListedCollections.Respond(coordinator, listing, rows, omitsValues, toPage);
    }

    public override void Begin()
    {
        var timeout = TimeSpan.FromMilliseconds(Math.Max(1, Deadline - Coordinator.Now));
        foreach (var (index, row) in rows.Index().Where(entry => IsPending(entry.Item!)))
        {
            _reading++;
            var read = new Get(row!.Key) { Timeout = timeout, IsFromNode = true, ReturnsHead = true };
            Coordinator.Environment.ReadThroughRouter(read, reply => OnRead(index, reply));
        }
    }

    public override void OnResponse(ulong number, ReplicaId from, ReplicaReply reply)
    {
        // This operation contacts no replica.
    }

    public override ClientReply TimedOut() => new RequestTimeout(0, 0) { Cause = "A listed key is waiting for a transaction." };

    protected override void OnRingChanged()
    {
        // The router follows the ring.
    }

    private static bool IsPending(ScanRow row) => IsPlaceholder(row.Row);

    private void OnRead(int index, ClientReply reply)
    {
        var row = rows[index]!;
        rows[index] = reply is Found found ? row with { Row = Listed(found, row.Row) } : null;
        if (reply is RequestFailure) RespondAndEnd(reply);
        else if (--_reading == 0) Finish([.. rows.OfType<ScanRow>()]);
    }

    private void Finish(ImmutableArray<ScanRow> resolved)
    {
        if (returnsHeads) RespondAndEnd(toPage(resolved));
        else ListedCollections.Respond(Coordinator, this, resolved, omitsValues, toPage);
    }

    private Found Listed(Found read, Found placeholder)
    {
        var isLease = placeholder.Versions[0].ContentType == Acquire.ListedContentType && read.Version == placeholder.Version;
        var versions = read.Versions.Select(version => version with
        {
            Value = omitsValues ? default : version.Value,
            ContentType = isLease ? Acquire.ListedContentType : version.ContentType,
        });
        return read with { Versions = [.. versions] };
    }
}

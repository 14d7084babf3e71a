using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Answers <c>SCAN</c> and <c>KEYS</c> in one run of a script, from its listings and its own writes.</summary>
internal sealed class ListingRun(ScriptListings listings, TransactionView view)
{
    private const int MissingLimit = 1_024;

    /// <summary>For each listing in progress, the stored keys that the script had written before it, and that it must still show.</summary>
    private readonly Dictionary<string, HashSet<ReadOnlyMemory<byte>>> _unlisted = [];

    /// <summary>The steps that have not been read. They got empty replies, so that the run could find further ones.</summary>
    public List<ListingStep> Missing { get; } = [];

    /// <summary>True if the run should end without looking for further missing steps.</summary>
    public bool IsFull => Missing.Count >= MissingLimit;

    /// <param name="step">The command.</param>
    /// <param name="prefix">The prefix of its database.</param>
    public RespValue Run(ListingStep step, ReadOnlyMemory<byte> prefix)
    {
        var isStart = !step.IsScan || step.Arguments[1].Span is [(byte)'0'];
        while (listings.Find(step) is { } reply)
        {
            if (reply.IsError || step.FilterIn(prefix) is not { } filter) return reply;
            if (isStart) _unlisted[step.ListingId] = WrittenKeys(filter);
            isStart = false;
            var next = step.After(reply);
            var listed = step.IsScan ? reply.Items[1] : reply;
            var names = Merge(listed.Items, filter, _unlisted.GetValueOrDefault(step.ListingId), isLast: next is null);

            // A script that deletes what it has found may start over until a reply is empty.
            var wasEmptied = names.Items.IsEmpty && !listed.Items.IsEmpty;
            if (!wasEmptied || next is null) return step.IsScan ? RespValue.Array(reply.Items[0], names) : names;
            step = next;
        }

        Missing.Add(step);
        return step.EmptyReply;
    }

    private HashSet<ReadOnlyMemory<byte>> WrittenKeys(ScanFilter filter) => view.Writes.Size.StoredKeys == 0
        ? []
        : view.Writes.All.Where(write => Matches(write.Key, write.Value, filter)).Select(write => write.Key)
            .ToHashSet(KeyComparer.Instance);

    private RespValue Merge(ReadOnlySpan<RespValue> listed, ScanFilter filter, HashSet<ReadOnlyMemory<byte>>? unlisted, bool isLast)
    {
        var names = new List<RespValue>(listed.Length);
        foreach (var name in listed)
        {
            byte[] key = [.. filter.Database.Span, .. name.Bytes.Span];
            unlisted?.Remove(key);
            if (StillMatches(key)) names.Add(name);
        }

        if (isLast && unlisted is not null)
        {
            names.AddRange(unlisted.Where(StillMatches).Select(key => RespValue.Bulk(key[filter.Database.Length..])));
            unlisted.Clear();
        }

        return RespValue.Array([.. names]);

        // Deleting a key that is missing by now writes nothing, but the script must not find it again.
        bool StillMatches(ReadOnlyMemory<byte> key) =>
            view.Writes.TryGet(key, out var value) ? Matches(key, value, filter) : !view.HasFoundMissing(key);
    }

    private static bool Matches(ReadOnlyMemory<byte> key, StoredValue? value, ScanFilter filter) =>
        value is not null && filter.Selects(key.Span, value.ContentType);
}

namespace AkkaKv.Node;

/// <summary>A consumer group of a stream: its position, its consumers, and the entries that they have not acknowledged.</summary>
internal sealed class ConsumerGroup(StreamTree stream, GroupState state)
{
    public const long Unknown = -1;

    /// <summary>The names are part of the key of every pending entry.</summary>
    private const int MaximumNameBytes = 512;

    /// <summary>If every empty read were a write, blocked consumers would keep waking each other.</summary>
    private const int SeenPrecisionMilliseconds = 5_000;

    public GroupState State
    {
        get => state;
        set => stream.SetGroup(state = value);
    }

    public TreeSection Consumers => new(stream.Collection.Tree, StreamSection.Consumer, state.Name);

    public TreeSection Pending => new(stream.Collection.Tree, StreamSection.Pending, state.Name);

    /// <summary>The number of entries that the group has yet to read; null if deletions make that unknown.</summary>
    public long? Lag => stream.State.Length == 0 ? 0
        : (CanCountOn(state, stream.FirstId) ? state.EntriesRead : CountUpTo(state.LastId, stream.FirstId)) is not Unknown and var read
            ? stream.State.Added - read
            : null;

    public static ReadOnlyMemory<byte> CheckName(ReadOnlyMemory<byte> name) => name.Length <= MaximumNameBytes
        ? name
        : throw new CollectionException($"The name of a group or consumer can have at most {MaximumNameBytes} bytes.");

    public TreeSection PendingOf(ReadOnlyMemory<byte> consumer) =>
        new(stream.Collection.Tree, StreamSection.ConsumerPending, state.Name, consumer);

    public StreamConsumer? FindConsumer(ReadOnlyMemory<byte> name) =>
        Consumers.Get(name.Span) is { } entry ? StreamConsumer.Decode(entry) : null;

    public void SetConsumer(StreamConsumer consumer) => Consumers.Set(CheckName(consumer.Name).Span, consumer.Encode());

    /// <summary>Creates a consumer, or records that it was seen.</summary>
    /// <param name="name">The consumer's name.</param>
    /// <param name="now">Unix time in milliseconds.</param>
    /// <param name="isActive">True if it has received an entry.</param>
    public void Touch(ReadOnlyMemory<byte> name, long now, bool isActive)
    {
        var known = FindConsumer(name);
        if (isActive || known is null || now - known.Value.SeenAt >= SeenPrecisionMilliseconds)
            SetConsumer(new StreamConsumer(name, now, isActive ? now : known?.ActiveAt ?? Unknown));
    }

    /// <summary>Deletes a consumer with its pending entries, and returns their number.</summary>
    public long DeleteConsumer(ReadOnlyMemory<byte> name)
    {
        if (!Consumers.Remove(name.Span)) return 0;
        var pending = ReadPending(name, default, StreamId.Maximum, long.MaxValue);
        foreach (var entry in pending) Pending.Remove(entry.Id.Encode());
        PendingOf(name).Clear();
        return pending.Count;
    }

    public PendingEntry? FindPending(StreamId id) => Pending.Get(id.Encode()) is { } entry ? PendingEntry.Decode(entry) : null;

    /// <summary>Reads the pending entries of one consumer or, if that is null, of all.</summary>
    public List<PendingEntry> ReadPending(ReadOnlyMemory<byte>? consumer, StreamId first, StreamId last, long count)
    {
        if (consumer is null) return Pending.Range(first, last, count).ConvertAll(PendingEntry.Decode);
        var ids = PendingOf(consumer.Value).Range(first, last, count).ConvertAll(StreamCoding.IdOf);
        Pending.Prefetch(ids);
        return ids.ConvertAll(id => FindPending(id)!.Value);
    }

    /// <summary>Records a delivery, and takes the entry from its previous consumer.</summary>
    public void SetPending(PendingEntry entry)
    {
        var id = entry.Id.Encode();
        if (FindPending(entry.Id) is { } previous) PendingOf(previous.Consumer).Remove(id);
        Pending.Set(id, entry.Encode());
        PendingOf(entry.Consumer).Set(id, default);
    }

    public bool Acknowledge(StreamId id) =>
        FindPending(id) is { } entry && Pending.Remove(id.Encode()) && PendingOf(entry.Consumer).Remove(id.Encode());

    /// <summary>Reads the entries that have not been delivered, and moves the group past them.</summary>
    public List<StreamEntry> TakeNew(long count)
    {
        var entries = stream.After(state.LastId, count);
        if (entries.Count == 0) return entries;
        var first = stream.FirstId;
        State = entries.Aggregate(state, (group, entry) =>
            new(group.Name, entry.Id, CanCountOn(group, first) ? group.EntriesRead + 1 : CountUpTo(entry.Id, first)));
        return entries;
    }

    public void Destroy()
    {
        new TreeSection(stream.Collection.Tree, StreamSection.ConsumerPending, state.Name).Clear();
        Pending.Clear();
        Consumers.Clear();
        stream.Groups.Remove(state.Name.Span);
    }

    /// <summary>True if no entry after the group's position has been trimmed or deleted, so that its count stays exact.</summary>
    private bool CanCountOn(GroupState group, StreamId first) =>
        group.EntriesRead != Unknown && group.LastId >= first && group.LastId > stream.State.HighestDeletedId;

    /// <summary>How many entries had been added up to an ID. That is known only at the two ends of the stream.</summary>
    private long CountUpTo(StreamId id, StreamId first)
    {
        var (last, deleted, added, length) = stream.State;
        if (id >= last) return id == last ? added : Unknown;
        return deleted >= first || id > first ? Unknown : added - length + (id == first ? 1 : 0);
    }
}

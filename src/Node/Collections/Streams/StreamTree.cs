namespace AkkaKv.Node;

/// <summary>A stream. Its entries come first in the tree, followed by its consumer groups.</summary>
internal readonly struct StreamTree(StoredCollection collection)
{
    public StoredCollection Collection => collection;

    public StreamState State
    {
        get => StreamState.Decode(collection.Metadata.Span);
        set => collection.Metadata = value.Encode();
    }

    /// <summary>Zero if the stream is empty.</summary>
    public StreamId FirstId => State.Length == 0 ? default : StreamCoding.IdOf(collection.Tree[0]);

    public TreeSection Entries => new(collection.Tree, StreamSection.Entry);

    public TreeSection Groups => new(collection.Tree, StreamSection.Group);

    public StreamEntry? Get(StreamId id) => Entries.Get(id.Encode()) is { } entry ? StreamEntry.Decode(entry) : null;

    public List<StreamEntry> Range(StreamId first, StreamId last, long count, bool isReversed = false) =>
        Entries.Range(first, last, count, isReversed).ConvertAll(StreamEntry.Decode);

    /// <summary>The entries with a higher ID. An idle stream answers from its head.</summary>
    public List<StreamEntry> After(StreamId id, long count) => id >= State.LastId ? [] : Range(new(id.Value + 1), StreamId.Maximum, count);

    /// <summary>Adds an entry whose ID is above <see cref="StreamState.LastId"/>.</summary>
    public void Append(StreamEntry entry)
    {
        var (fields, state) = (StreamCoding.Strings(entry.Fields), State);
        collection.CheckElementSize(fields.Length);
        Entries.Set(entry.Id.Encode(), fields);
        State = state with { LastId = entry.Id, Added = state.Added + 1, Length = state.Length + 1 };
    }

    public bool Delete(StreamId id)
    {
        if (!Entries.Remove(id.Encode())) return false;
        State = State with { Length = State.Length - 1, HighestDeletedId = id > State.HighestDeletedId ? id : State.HighestDeletedId };
        return true;
    }

    /// <summary>Removes the oldest entries.</summary>
    public void Trim(long count)
    {
        if (count == 0) return;
        collection.Tree.RemoveRange(0, count);
        State = State with { Length = State.Length - count };
    }

    public ConsumerGroup? FindGroup(ReadOnlyMemory<byte> name) =>
        Groups.Get(name.Span) is { } entry ? new ConsumerGroup(this, GroupState.Decode(entry)) : null;

    public List<ConsumerGroup> ReadGroups()
    {
        var self = this;
        return Groups.ReadAll().ConvertAll(entry => new ConsumerGroup(self, GroupState.Decode(entry)));
    }

    public void SetGroup(GroupState group) => Groups.Set(ConsumerGroup.CheckName(group.Name).Span, group.Encode());
}

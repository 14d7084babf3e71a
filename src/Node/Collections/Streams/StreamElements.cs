using System.Globalization;
using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Converts a stream to and from the elements of a <see cref="CollectionPart"/>. An element's first string is its kind.</summary>
internal static class StreamElements
{
    /// <summary>Null for an entry of the tree that repeats another.</summary>
    public static ReadOnlyMemory<byte>[]? Of(TreeEntry entry) => (StreamSection)entry.Key.Span[0] switch
    {
        StreamSection.Entry when StreamEntry.Decode(entry) is var (id, fields) => [Text("entry"), Text(id), .. fields],
        StreamSection.Group when GroupState.Decode(entry) is var (name, last, read) => [Text("group"), name, Text(last), Text(read)],
        StreamSection.Consumer when StreamConsumer.Decode(entry) is var (name, seen, active) =>
            [Text("consumer"), StreamCoding.SplitKey(entry).Group, name, Text(seen), Text(active)],
        StreamSection.Pending when PendingEntry.Decode(entry) is var (id, consumer, time, count) =>
            [Text("pending"), StreamCoding.SplitKey(entry).Group, Text(id), consumer, Text(time), Text(count)],
        _ => null,
    };

    /// <summary>The last element.</summary>
    public static ReadOnlyMemory<byte>[] Of(StreamState state) =>
        [Text("state"), Text(state.LastId), Text(state.HighestDeletedId), Text(state.Added)];

    /// <summary>Adds the elements of a part. Adding them again changes nothing.</summary>
    public static void Add(StreamTree stream, CollectionPart part)
    {
        for (var i = 0; i < part.Elements.Count; i++) Add(stream, part.Elements[i], isLast: !part.HasMore && i == part.Elements.Count - 1);
    }

    private static void Add(StreamTree stream, ReadOnlyMemory<byte>[] element, bool isLast)
    {
        switch (element is [var kind, ..] ? Encoding.UTF8.GetString(kind.Span) : "", element)
        {
            case ("entry", [_, var id, _, _, ..]) when element.Length % 2 == 0:
                if (IdOf(id) > stream.State.LastId) stream.Append(new StreamEntry(IdOf(id), element[2..]));
                else if (stream.Get(IdOf(id))?.Fields.SequenceEqual(element[2..], KeyComparer.Instance) != true)
                    throw new CollectionException("The IDs of a stream's entries must increase.");
                if (stream.State.Added < 0) throw new CollectionException("The stream's count of added entries is too large.");
                break;
            case ("group", [_, var name, var last, var read]):
                stream.SetGroup(new GroupState(name, IdOf(last), NumberOf(read)));
                break;
            case ("consumer", [_, var name, var consumer, var seen, var active]) when stream.FindGroup(name) is { } group:
                group.SetConsumer(new StreamConsumer(consumer, NumberOf(seen), NumberOf(active)));
                break;
            case ("pending", [_, var name, var id, var consumer, var time, var count]) when stream.FindGroup(name) is { } group:
                if (group.FindConsumer(consumer) is null) group.SetConsumer(new StreamConsumer(consumer, NumberOf(time), NumberOf(time)));
                group.SetPending(new PendingEntry(IdOf(id), consumer, NumberOf(time), NumberOf(count)));
                break;
            case ("state", [_, var last, var deleted, var added]):
                if (!isLast) throw new CollectionException("The state of a stream must be its last element.");
                var state = stream.State;
                var lastId = IdOf(last) > state.LastId ? IdOf(last) : state.LastId;
                stream.State = new StreamState(lastId, IdOf(deleted), Math.Max(NumberOf(added), state.Length), state.Length);
                break;
            default:
                throw new CollectionException("An element of the stream has an unknown kind or group, or the wrong number of strings.");
        }
    }

    private static ReadOnlyMemory<byte> Text<T>(T value) => Encoding.UTF8.GetBytes(string.Create(CultureInfo.InvariantCulture, $"{value}"));

    private static StreamId IdOf(ReadOnlyMemory<byte> text) =>
        StreamId.Parse(text.Span) ?? throw new CollectionException("An element of the stream has an invalid ID.");

    private static long NumberOf(ReadOnlyMemory<byte> text) => long.TryParse(text.Span, CultureInfo.InvariantCulture, out var number)
        ? number
        : throw new CollectionException("An element of the stream has an invalid number.");
}

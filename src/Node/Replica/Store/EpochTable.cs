using AkkaKv.Protocol;
using AkkaKv.Storage;
using Google.Protobuf;
using Wire = AkkaKv.Protocol.Wire;

namespace AkkaKv.Node;

/// <summary>
/// A replica's current dot epochs (see <see cref="IEpochs"/>), one per token range in each store. A single counter in
/// <see cref="DataDirectory"/> allocates them, so ranges that advance at different times never share an epoch.
/// </summary>
/// <remarks>
/// <para>Stored in the file <c>epochs</c>, a <see cref="CheckedFile"/> that wraps <c>PartitionEpochs</c>. The file exists only while ranges
/// differ. Without it, every range uses the counter's epoch. That is safe even if the file was lost, because for any range that epoch is
/// either unused or already the current one.</para>
/// <para>The counter is made durable first, then the file, and only then is the new epoch used. A crash in between is an unclean shutdown,
/// which advances all epochs anyway. The file records the counter value that it belongs to, because a release that predates the file does
/// not update it.</para>
/// <para>Thread-safe: readers load an immutable snapshot, and writers take a lock.</para>
/// </remarks>
internal sealed class EpochTable
{
    /// <summary>The name of the file in the data directory.</summary>
    public const string Name = "epochs";

    private readonly IFileSystem _files;
    private readonly string _path;
    private readonly Func<uint> _next;
    private readonly Lock _gate = new();
    private volatile TokenMap<uint>[] _stores;

    private EpochTable(IFileSystem files, string path, Func<uint> next, TokenMap<uint>[] stores)
    {
        _files = files;
        _path = path;
        _next = next;
        _stores = stores;
    }

    /// <summary>Reads the table of a data directory.</summary>
    /// <param name="files">The file system.</param>
    /// <param name="directory">The data directory.</param>
    /// <param name="stores">The number of stores.</param>
    /// <param name="counter">The highest epoch allocated so far.</param>
    /// <param name="isRaised">True if the counter was just advanced, so that every range moves to its epoch.</param>
    /// <param name="next">Makes the next epoch durable and returns it.</param>
    /// <exception cref="InvalidDataException">The file is corrupt.</exception>
    public static EpochTable Open(IFileSystem files, string directory, int stores, uint counter, bool isRaised, Func<uint> next)
    {
        var path = Path.Combine(directory, Name);
        var kept = CheckedFile.Read(files, path) is { } bytes ? Parse(bytes) : null;
        var table = new EpochTable(files, path, next, [.. Enumerable.Repeat(TokenMap<uint>.Of(counter), stores)]);
        if (kept is null) return table;
        if (!isRaised && kept.Counter == counter && kept.Stores.Count == stores) table._stores = [.. kept.Stores.Select(FromWire)];
        else table.Forget();
        return table;
    }

    /// <summary>Describes what is wrong with the file's content; null if it is valid.</summary>
    public static string? Validate(byte[] content)
    {
        try
        {
            foreach (var store in Parse(content).Stores) FromWire(store);
            return null;
        }
        catch (InvalidDataException e)
        {
            return e.Message;
        }
    }

    /// <summary>The dot epoch of a token in a store.</summary>
    public uint Of(int store, Token token) => _stores[store].ValueOf(token);

    /// <summary>Closes the dot epochs of all stores after an unclean shutdown of the process or the actor system.</summary>
    public void RaiseAll()
    {
        lock (_gate)
        {
            var epoch = _next();
            Forget();
            _stores = [.. _stores.Select(_ => TokenMap<uint>.Of(epoch))];
        }
    }

    /// <summary>Closes the dot epochs of a range in one store.</summary>
    public void Raise(int store, TokenRange range)
    {
        lock (_gate)
        {
            var epoch = _next();
            var raised = _stores.ToArray();
            raised[store] = raised[store].With(range, _ => epoch);
            var wire = new Wire.PartitionEpochs { Counter = epoch };
            wire.Stores.AddRange(raised.Select(ToWire));
            CheckedFile.Write(_files, _path, wire.ToByteArray());
            _stores = raised;
        }
    }

    /// <summary>The dot epochs of one store.</summary>
    /// <param name="store">The store's index.</param>
    /// <param name="partitionOf">Returns the partition that contains a token.</param>
    public IEpochs OfStore(int store, Func<Token, TokenRange> partitionOf) => new StoreEpochs(this, store, partitionOf);

    private void Forget()
    {
        if (!_files.FileExists(_path)) return;
        _files.Delete(_path);
        _files.SyncDirectory(Path.GetDirectoryName(_path)!);
    }

    private static Wire.PartitionEpochs Parse(byte[] bytes)
    {
        try
        {
            return Wire.PartitionEpochs.Parser.ParseFrom(bytes);
        }
        catch (InvalidProtocolBufferException e)
        {
            throw new InvalidDataException($"The file {Name} cannot be decoded: {e.Message}", e);
        }
    }

    private static Wire.StoreEpochs ToWire(TokenMap<uint> epochs)
    {
        var wire = new Wire.StoreEpochs();
        foreach (var (range, epoch) in epochs.Parts)
        {
            wire.From.Add(range.First.Value);
            wire.Epochs.Add(epoch);
        }

        return wire;
    }

    private static TokenMap<uint> FromWire(Wire.StoreEpochs wire) => wire.From.Count == wire.Epochs.Count
        ? TokenMap<uint>.Of([.. wire.From.Zip(wire.Epochs)])
        : throw new InvalidDataException("the number of ranges does not match the number of epochs");

    private sealed class StoreEpochs(EpochTable table, int store, Func<Token, TokenRange> partitionOf) : IEpochs
    {
        public uint Of(Token token) => table.Of(store, token);

        public void AdvanceAllEpochs() => table.Raise(store, TokenRange.All);

        public void AdvancePartitionEpoch(Token token) => table.Raise(store, partitionOf(token));

        public void AdvanceRangeEpochs(TokenRange range) => table.Raise(store, range);
    }
}

using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The thread and the temporary file of one attempt of a large transaction.</summary>
/// <remarks>A node with a full disk still serves clients from the other replicas, so it uses a limited amount of memory instead.</remarks>
internal sealed class LargeWorkspace(TransactionEnvironment environment, LockPlan locks, MemoryAccount memory) : IDisposable
{
    private const string UnwritableLimitName = "transaction-file";

    private const long SpillBytesLimit = 4L << 30;

    private readonly SpillFile _file = new(environment.SpillDirectory);

    /// <summary>Why the file takes no more bytes; usually null.</summary>
    private BadRequest? _obstacle;
    private long _unspilledBytes;

    /// <summary>The part of <see cref="_unspilledBytes"/> that was read, and therefore outlasts a run.</summary>
    private long _unspilledReadBytes;

    public BodyThread Thread { get; } = new(environment);

    public LockPlan Locks => locks;

    public long SpilledBytes => _file.Length;

    /// <summary>Set once bytes that the attempt needs fit neither in the file nor in memory. The attempt must then end.</summary>
    public RequestFailure? Failure { get; private set; }

    /// <summary>Returns the same value, in memory.</summary>
    public static StoredValue? Load(StoredValue? value) =>
        value is not null && SpillFile.IsSpilled(value.Bytes) ? value with { Bytes = SpillFile.Load(value.Bytes) } : value;

    /// <summary>Stops counting the writes of the previous run.</summary>
    public void BeginRun()
    {
        memory.Return(_unspilledBytes - _unspilledReadBytes);
        _unspilledBytes = _unspilledReadBytes;
    }

    public StoredValue SpillRead(StoredValue value)
    {
        var before = _unspilledBytes;
        var spilled = Spill(value);
        _unspilledReadBytes += _unspilledBytes - before;
        return spilled;
    }

    public StoredValue Spill(StoredValue value) => SpillFile.IsSpilled(value.Bytes) ? value : value with { Bytes = Spill(value.Bytes) };

    public ReadOnlyMemory<byte> Spill(ReadOnlyMemory<byte> bytes)
    {
        if (TrySpill(bytes) is { } spilled) return spilled;
        memory.Take(bytes.Length);
        _unspilledBytes += bytes.Length;
        if (_unspilledBytes > environment.Sizes.UnspilledBytes) Failure = _obstacle;
        return bytes;
    }

    /// <summary>Returns null if the file is full or cannot be written.</summary>
    public ReadOnlyMemory<byte>? TrySpill(ReadOnlyMemory<byte> bytes)
    {
        if (_file.Length > SpillBytesLimit)
            _obstacle ??= TransactionSize.Refusal("transaction-file-bytes", $"needs a temporary file of over {SpillBytesLimit >> 30} GiB");
        if (_obstacle is not null) return null;
        try
        {
            return _file.Spill(bytes);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            _obstacle = Unwritable(e);
            return null;
        }
    }

    public void Dispose()
    {
        memory.Return(_unspilledBytes);
        _file.Dispose();
    }

    /// <summary>The exception's own message would reveal a path to the client.</summary>
    private static BadRequest Unwritable(Exception cause)
    {
        var remedy = cause is UnauthorizedAccessException or DirectoryNotFoundException
            ? "Check that its data directory exists and is writable."
            : "Check the free space and the health of its data disk.";
        return new(
            $"The node cannot write the temporary file of a large transaction. Nothing was changed. {remedy} Until then, use fewer keys.")
        {
            Limit = UnwritableLimitName,
        };
    }
}

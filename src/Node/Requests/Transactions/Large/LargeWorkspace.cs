using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The thread and the temporary file of one attempt of a large transaction.</summary>
/// <remarks>A node with a full disk still serves clients from the other replicas, so it uses a limited amount of memory instead.</remarks>
internal sealed class LargeWorkspace(TransactionEnvironment environment, LockPlan locks, MemoryAccount memory) : IDisposable
{
    private const long SpillBytesLimit = 4L << 30;

    private readonly SpillFile _file = new(environment.SpillDirectory);

    /// <summary>Why the file takes no more bytes; usually null.</summary>
    private BadRequest? _obstacle;
    private long _unspilledBytes;

    public static BadRequest Unwritable { get; } =
        new("The node cannot write the temporary file of a large transaction. Nothing was changed. Free space on its data disk.")
        {
            Limit = "transaction-file",
        };

    public BodyThread Thread { get; } = new(environment);

    public LockPlan Locks => locks;

    public long SpilledBytes => _file.Length;

    /// <summary>Set once bytes that the attempt needs fit neither in the file nor in memory. The attempt must then end.</summary>
    public RequestFailure? Failure { get; private set; }

    /// <summary>Returns the same value, in memory.</summary>
    public static StoredValue? Load(StoredValue? value) =>
        value is not null && SpillFile.IsSpilled(value.Bytes) ? value with { Bytes = SpillFile.Load(value.Bytes) } : value;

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
            _obstacle = Unwritable;
            return null;
        }
    }

    public void Dispose()
    {
        memory.Return(_unspilledBytes);
        _file.Dispose();
    }
}

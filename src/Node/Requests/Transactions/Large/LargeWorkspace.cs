using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The thread and the temporary file of one attempt of a large transaction.</summary>
internal sealed class LargeWorkspace(TransactionEnvironment environment, LockPlan locks) : IDisposable
{
    private const long SpillBytesLimit = 4L << 30;

    private readonly SpillFile _file = new(environment.SpillDirectory);

    /// <summary>Why the file takes no more bytes; usually null.</summary>
    private BadRequest? _obstacle;

    public BodyThread Thread { get; } = new(environment);

    public LockPlan Locks => locks;

    public long SpilledBytes => _file.Length;

    /// <summary>Set once bytes that the attempt needs could not be spilled. The attempt must then end.</summary>
    public RequestFailure? Failure { get; private set; }

    /// <summary>Returns the same value, in memory.</summary>
    public static StoredValue? Load(StoredValue? value) =>
        value is not null && SpillFile.IsSpilled(value.Bytes) ? value with { Bytes = SpillFile.Load(value.Bytes) } : value;

    public StoredValue Spill(StoredValue value) => SpillFile.IsSpilled(value.Bytes) ? value : value with { Bytes = Spill(value.Bytes) };

    public ReadOnlyMemory<byte> Spill(ReadOnlyMemory<byte> bytes)
    {
        if (TrySpill(bytes) is { } spilled) return spilled;
        Failure = _obstacle;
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
            environment.Report(e);
            _obstacle = new BadRequest(
                "The node cannot write the temporary file of a large transaction. Nothing was changed. Check its log and its free space.");
            return null;
        }
    }

    public void Dispose() => _file.Dispose();
}

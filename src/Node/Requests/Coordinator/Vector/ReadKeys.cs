using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Reads several strong keys with one message to each replica. The response is a <see cref="KeysRead"/> or a failure, after which the
/// sender reads the keys one by one. It never leaves the node, and the sender checks access rights.
/// </summary>
internal sealed record ReadKeys : IClientRequest, ILocalVectorRequest
{
    public const int MaximumKeys = RegisterVectorQuery.MaximumKeys;

    public ReadKeys(IReadOnlyList<ReadOnlyMemory<byte>> keys)
    {
        Invariant.Assert(keys.Count is > 0 and <= MaximumKeys);
        Keys = keys;
    }

    /// <summary>A key may appear more than once.</summary>
    public IReadOnlyList<ReadOnlyMemory<byte>> Keys { get; }

    /// <summary>True to read all keys at one instant. Otherwise each key is a linearizable read of its own.</summary>
    public bool IsSnapshot { get; init; }

    /// <summary>True if it belongs to a transaction that has been admitted (<see cref="Admission.IsExempt"/>).</summary>
    public bool IsStep { get; init; }

    public TimeSpan? Timeout { get; init; }

    /// <summary>Null unless the request belongs to a sampled trace.</summary>
    public TraceParent? Trace { get; init; }

    /// <summary>False with several data centers, where the fastest majority is not known in advance.</summary>
    public static bool IsSupported(Ring? ring) => ring?.DataCenters.Length == 1;
}

/// <summary>The response to <see cref="ReadKeys"/>.</summary>
/// <param name="Registers">
/// The register of each key, in the order of the request. It has no intent, and has not expired. Null marks an <em>unsettled</em> key,
/// which must be read on its own.
/// </param>
/// <param name="Now">The Unix time in milliseconds at which expiration was checked.</param>
internal sealed record KeysRead(Register?[] Registers, long Now) : ClientReply
{
    /// <summary>The approximate size of the keys that are unsettled because they are too large for a vector.</summary>
    public long OmittedBytes { get; init; }
}

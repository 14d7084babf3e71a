namespace AkkaKv.Protocol;

/// <summary>
/// A response whose fields are computed when it is delivered. A lane encodes it straight into its send buffer, and any other recipient
/// expands it. It never leaves the node in this form.
/// </summary>
internal abstract record DeferredReply : ClientReply
{
    /// <summary>The kind of the response that it stands for.</summary>
    public abstract MessageKind Kind { get; }

    /// <summary>An upper bound on the encoded length.</summary>
    public abstract int MaximumBytes { get; }

    /// <summary>Returns a reply in its public form.</summary>
    public static ClientReply Expand(ClientReply reply) => reply is DeferredReply deferred ? deferred.Expand() : reply;

    /// <summary>Encodes the response into a buffer of at least <see cref="MaximumBytes"/>, and returns its length.</summary>
    public abstract int WriteTo(Span<byte> buffer);

    public abstract ClientReply Expand();
}

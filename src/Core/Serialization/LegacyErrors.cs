namespace AkkaKv.Protocol;

/// <summary>Recognizes errors by their text, for nodes of earlier releases that have no field for them.</summary>
/// <remarks>Clients and nodes of those releases also compare these sentences, so the sentences must not change.</remarks>
internal static class LegacyErrors
{
    public static CauseCode CodeOf(string cause) => cause switch
    {
        NotEnoughReplicas.ReadOnlyReplica => CauseCode.ReadOnlyReplica,
        NotEnoughReplicas.UnavailableReceipt => CauseCode.UnavailableReceipt,
        RequestTimeout.ExpiredWriteId => CauseCode.ExpiredWriteId,
        RequestTimeout.RestoredKeys => CauseCode.RestoredKeys,
        BadRequest.StampAhead => CauseCode.StampAhead,
        _ => CauseCode.None,
    };

    /// <summary>The last sentence of a cause, if it names the nodes of an outage; otherwise empty.</summary>
    public static string OutageIn(string cause)
    {
        var start = cause.IndexOf(NotEnoughReplicas.DownNodes, StringComparison.Ordinal);
        return start < 0 ? "" : cause[start..];
    }

    /// <summary>True if a node has rejected a request because its release does not know that kind of message.</summary>
    public static bool IsUnknownKind(ClientReply? reply, MessageKind kind) =>
        reply is BadRequest rejected && rejected.Reason.Contains($"kind {(int)kind}", StringComparison.Ordinal);
}

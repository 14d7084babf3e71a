using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The rights that each client message needs. A message without a rule is denied. Pure.</summary>
/// <remarks>
/// A listing must lie within one granted prefix, and is otherwise denied instead of filtered. A filtered listing would look complete to an
/// export, and its cursors and timing would reveal other keys.
/// </remarks>
internal static class AccessRules
{
    /// <summary>True if messages of a type have a rule. A new kind of single-key request needs one unless it is a write.</summary>
    public static bool Covers(Type message) =>
        message == typeof(Get) || message.IsAssignableTo(typeof(IListing)) || message == typeof(ClientRingQuery)
        || message == typeof(WatchKeys) || message.IsAssignableTo(typeof(WriteRequest)) || message.IsAssignableTo(typeof(MultiRequest))
        || message == typeof(Transact) || message == typeof(DataCenterQuery) || message == typeof(Declare);

    /// <summary>Does not allocate for single-key requests.</summary>
    public static bool Allows(Caller caller, IProtocolMessage message) => message switch
    {
        // Every user's journal and health check need this key, which holds only the times of backups.
        Get get when get.Key.Span.SequenceEqual(RunningBackups.Key) => HasLogin(caller) || caller.Has(AccessRight.Read, get.Key.Span),
        Get get => caller.Has(AccessRight.Read, get.Key.Span),
        WriteRequest write => caller.Has(AccessRight.Write, write.Key.Span),
        Scan scan => caller.Has(AccessRight.Read, scan.Prefix.Span),
        WatchKeys watch => caller.Has(AccessRight.Read, watch.Key.Span),
        ListKeys list => caller.Has(AccessRight.Read, list.Prefix.Span) || IsReadable(caller, KeyBounds.Of(list)),
        // A caller with narrower grants needs the index's declaration; see the other overload.
        QueryIndex => caller.Has(AccessRight.Read, []),
        MultiRequest multi => HasLogin(caller) && FirstDenied(caller, multi) is null,
        Transact transaction => HasLogin(caller) && FirstDenied(caller, transaction) is null,
        ClientRingQuery or DataCenterQuery => HasLogin(caller),
        // Every user may check. ClientDeclarations adds something only for an administrator.
        Declare => HasLogin(caller),
        _ => false,
    };

    /// <summary>True if a caller may query an index.</summary>
    public static bool Allows(Caller caller, FieldIndex index) => caller.Has(AccessRight.Read, index.Prefix.AsSpan());

    /// <summary>Describes a request for the audit log, without its value.</summary>
    public static string Describe(Caller caller, IProtocolMessage message) => message switch
    {
        ClientRequest request => $"{request.GetType().Name} {AuditText.Quote(request.Key.Span)}",
        Scan scan => $"Scan {AuditText.Quote(scan.Prefix.Span)}",
        ListKeys list => $"ListKeys {AuditText.Quote(list.Prefix.Span)}",
        QueryIndex query => $"QueryIndex {AuditText.Quote(query.Index ?? "")}",
        WatchKeys watch => $"WatchKeys {AuditText.Quote(watch.Key.Span)}",
        MultiRequest multi when FirstDenied(caller, multi) is { } entry => Describe(caller, entry),
        Transact transaction when FirstDenied(caller, transaction) is { } entry => $"Transact with {Describe(caller, entry)}",
        _ => message.GetType().Name,
    };

    /// <summary>Explains to a user why a request was denied.</summary>
    public static Forbidden Denial(Caller caller, IProtocolMessage message) => message switch
    {
        Get get => Denial(caller, AccessRight.Read, get.Key.Span),
        WriteRequest write => Denial(caller, AccessRight.Write, write.Key.Span),
        WatchKeys { IsPrefix: false } watch => Denial(caller, AccessRight.Read, watch.Key.Span),
        Scan or ListKeys or WatchKeys => new Forbidden(
            $"The {(message is WatchKeys ? "watch" : "listing")} includes keys that the user '{caller.Name}' may not read. "
            + "Limit it to one of the prefixes that 'akkakv whoami' shows."),
        MultiRequest multi when FirstDenied(caller, multi) is { } entry => Denial(caller, entry),
        Transact transaction when FirstDenied(caller, transaction) is { } entry => Denial(caller, entry),
        _ => new Forbidden($"Clients may not send {message.GetType().Name} messages."),
    };

    public static Forbidden Denial(Caller caller, FieldIndex index) => new(
        $"The index '{index.Name}' covers the prefix {AuditText.Quote(index.Prefix.AsSpan())}, which the user '{caller.Name}' may not "
        + "read. An administrator can grant the right with 'akkakv user grant'.");

    public static Forbidden Denial(Caller caller, AccessRight right, ReadOnlySpan<byte> key) => new(
        $"The user '{caller.Name}' does not have the {AccessNames.Of(right)} right to the key {AuditText.Quote(key)}. "
        + "An administrator can grant it with 'akkakv user grant'.");

    private static bool HasLogin(Caller caller) => !caller.IsAnonymousForKeys && !caller.IsRevoked;

    private static ClientRequest? FirstDenied(Caller caller, MultiRequest multi) =>
        multi.Requests.FirstOrDefault(entry => !Allows(caller, entry));

    /// <summary>A condition counts as a read. A reservation delays writers, so it needs the write right to one of its keys.</summary>
    private static ClientRequest? FirstDenied(Caller caller, Transact transaction)
    {
        var entries = transaction.Conditions.Select(condition => new Get(condition.Key)).Concat(transaction.Operations);
        if (entries.FirstOrDefault(entry => !Allows(caller, entry)) is { } denied) return denied;
        return transaction.ReservesFor > TimeSpan.Zero && !transaction.Keys.Any(key => caller.Has(AccessRight.Write, key.Span))
            ? new Put(transaction.Keys.FirstOrDefault(), ReadOnlyMemory<byte>.Empty)
            : null;
    }

    private static bool IsReadable(Caller caller, KeyBounds range)
    {
        if (range.Until.IsEmpty) return false;
        foreach (var grant in caller.Grants)
        {
            var granted = KeyBounds.OfPrefix(grant.Prefix.AsMemory());
            if (granted.Contains(range.From) && (granted.Until.IsEmpty || KeyBounds.Compare(range.Until, granted.Until) <= 0)) return true;
        }

        return false;
    }
}

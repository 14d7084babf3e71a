using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Converts the cluster's failures to Redis errors.</summary>
/// <remarks>
/// Clients decide by an error's first word whether to resend the command. They do not know <c>UNCERTAIN</c>, so they pass it on to the
/// application. Every other error means that nothing was changed.
/// </remarks>
internal static class RedisFailures
{
    /// <summary>Queue workers repeat a failed command at once, so an immediate error would make them spin.</summary>
    public const int WorkerDelayMilliseconds = 250;

    public static RespValue CrossSlot { get; } = RespValue.Error(
        "CROSSSLOT These keys cannot be used atomically. That needs strong keys within a transaction's limits, and no command on a "
        + "whole database. Hash tags do not help. Nothing was changed.");

    public static RespValue TooManyReplies { get; } =
        RespValue.Unavailable("TRYAGAIN Too many large replies are waiting on this node. Nothing was changed. Try again.");

    public static RespValue Skipped { get; } = RespValue.Unavailable(
        "TRYAGAIN An earlier command of this connection failed, so this one did not run. Nothing was changed. Try again.");

    public static RespValue ClientLeft { get; } = RespValue.Error(
        "ERR The client has closed its side of the connection, so this blocking command and the commands after it did not run. "
        + "Keep the connection open until the reply arrives, or use a command that does not block.");

    public static RespValue Unsettled { get; } = RespValue.Unavailable(
        "TRYAGAIN An earlier write of the key is still unconfirmed. Nothing was changed. "
        + "Use another node, or run `akkakv status` to check the nodes.");

    /// <param name="failure">The failure.</param>
    /// <param name="isWrite">True if the request was a write, which may take effect despite a timeout.</param>
    public static RespValue ToError(RequestFailure failure, bool isWrite) => failure switch
    {
        RequestTimeout when isWrite => RespValue.Uncertain(
            "UNCERTAIN The write was not confirmed in time, and may or may not take effect. Read the key before you repeat the command."),
        RequestTimeout { Cause: [_, ..] cause } =>
            RespValue.Unavailable($"TRYAGAIN {cause} Try again, or run `akkakv status` to check the nodes."),
        RequestTimeout => RespValue.Unavailable(
            "TRYAGAIN The replicas did not respond in time. Try again, or run `akkakv status` to check the nodes."),
        DiskFull or NotEnoughReplicas { CauseCode: CauseCode.ReadOnlyReplica, IsOutage: false } =>
            RespValue.Unavailable($"NOREPLICAS {failure.Message} Nothing was changed."),
        NotEnoughReplicas { IsOutage: true } few => RespValue.Unavailable(
            $"NOREPLICAS Not enough replicas: {few.Required} required, {few.Reachable} reachable. {few.Outage} Nothing was changed. "
            + "Run `akkakv status` to check the nodes."),
        NotEnoughReplicas behind when behind == HintCoverage.Failure => RespValue.Unavailable($"TRYAGAIN {behind.Message}"),
        NotEnoughReplicas few => RespValue.Unavailable(
            $"NOREPLICAS Not enough replicas: {few.Required} required, {few.Reachable} reachable. Nothing was changed. "
            + "Use another node, or run `akkakv status` to check the nodes."),
        PreconditionFailed or StaleWrite =>
            RespValue.Unavailable("TRYAGAIN Other clients kept changing the key. Nothing was changed. Try again."),
        IndexNotReady index =>
            RespValue.Error($"ERR Keys cannot be listed yet: {index.Reason}. Run `akkakv status` to check the nodes' key indexes."),
        Forbidden => RespValue.Error($"NOPERM {failure.Message}"),
        Unauthorized => RespValue.Error($"NOAUTH {failure.Message}"),
        { IsTransient: true } => RespValue.Unavailable($"TRYAGAIN {failure.Message}"),
        _ => RespValue.Error($"ERR {failure.Message}"),
    };

    /// <summary>The error of a command that changed some of its keys before another one failed.</summary>
    public static RespValue PartlyApplied(RespValue cause) => RespValue.Uncertain(
        $"UNCERTAIN The command may have changed only some of its keys. One key failed with: {Encoding.UTF8.GetString(cause.Bytes.Span)}");

    /// <summary>The error for a read-modify-write operation on an ordinary key. It names the prefix whose rule must change.</summary>
    public static RespValue NeedsStrongKey(Ring ring, ReadOnlySpan<byte> key, ReadOnlySpan<byte> databasePrefix)
    {
        // The rule with the longest prefix decides, so a rule within the database would override one for the database.
        var length = databasePrefix.Length;
        foreach (var rule in ring.Document.ConflictRules)
        {
            if (key.StartsWith(rule.Prefix.AsSpan())) length = Math.Max(length, rule.Prefix.Length);
        }

        var prefix = Encoding.UTF8.GetString(key[..length]);
        if (prefix.Length == 0 || !prefix.All(character => char.IsAsciiLetterOrDigit(character) || "/:._-".Contains(character)))
            prefix = $"'{prefix.Replace("'", @"'\''", StringComparison.Ordinal)}'";
        return RespValue.Error(
            "ERR This command needs a strong key, but the key is eventually consistent. "
            + $"Run `akkakv cluster rule {prefix} strong`, then `akkakv cluster commit`.");
    }
}

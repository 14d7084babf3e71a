namespace AkkaKv.Protocol;

/// <summary>
/// The keys in which nodes keep their own state: transactions, backups, restores, repair jobs, and the sharding state of those jobs.
/// Clients cannot write these keys. Those that the nodes actually use are also hidden (<see cref="IsInternal"/>).
/// </summary>
internal static class ReservedKeys
{
    internal static ReadOnlySpan<byte> TransactionPrefix => "\0akkakv/txn/"u8;

    /// <summary>True if a key is reserved.</summary>
    public static bool Contains(ReadOnlySpan<byte> key) => key.StartsWith("\0akkakv/"u8) || IsInternal(key);

    /// <summary>
    /// True if a key holds the nodes' own state. Any other reserved key was stored by an application before the prefix was reserved, so
    /// clients can still read, list and delete it, and backups include it.
    /// </summary>
    public static bool IsInternal(ReadOnlySpan<byte> key)
    {
        if (key.StartsWith(TransactionPrefix)) return true;
        if (TrySkip(ref key, "\0akkakv/"u8))
        {
            return key.SequenceEqual("restore"u8) || key.SequenceEqual("last-backup"u8) || key.SequenceEqual("backups"u8)
                || key.StartsWith("redis/cursor/"u8);
        }

        if (!TrySkip(ref key, "akka-persistence/"u8) || !(TrySkip(ref key, "journal/"u8) || TrySkip(ref key, "snapshot/"u8))) return false;
        // The persistence IDs of the "akkakv-repair" sharding coordinator, its shards, and its entities (one per partition).
        return key.StartsWith("/system/sharding/akkakv-repairCoordinator/"u8)
            || key.StartsWith("/sharding/akkakv-repairShard/"u8)
            || (TrySkip(ref key, "akkakv-repair-"u8)
                && key.IndexOfAnyExceptInRange((byte)'0', (byte)'9') is > 0 and var end && key[end] == (byte)'/');
    }

    private static bool TrySkip(ref ReadOnlySpan<byte> key, ReadOnlySpan<byte> prefix)
    {
        if (!key.StartsWith(prefix)) return false;
        key = key[prefix.Length..];
        return true;
    }
}

namespace AkkaKv.Protocol;

/// <summary>
/// A strong key rejected a write because its stamp is too old to rule out a duplicate. Nothing was written. The sender resends the write
/// with a later stamp, so applications see this only if they set write IDs themselves.
/// </summary>
/// <param name="Stamp">The stamp that the next attempt must exceed.</param>
internal sealed record StaleWrite(ulong Stamp) : RequestFailure
{
    /// <inheritdoc/>
    public override string Message =>
        Text($"The write ID is too old for this key, and nothing was written. Try again with a new write ID numbered above {Stamp}.");
}

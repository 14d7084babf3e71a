using AkkaKv.Protocol;

namespace AkkaKv;

/// <summary>The kinds of <see cref="AkkaKvChange{T}"/>.</summary>
public enum AkkaKvChangeKind
{
    /// <summary>A key has a new value, or is part of a listing.</summary>
    Put,

    /// <summary>A key was deleted or has expired.</summary>
    Delete,

    /// <summary>Changes may have been missed. All existing keys follow, and a key that is not among them no longer exists.</summary>
    Reset,

    /// <summary>The watch is established, and any listing is complete. Occurs at the start, and after a <see cref="Reset"/>.</summary>
    CaughtUp,
}

/// <summary>An event from the watch of a prefix.</summary>
/// <typeparam name="T">The type of the values.</typeparam>
public sealed class AkkaKvChange<T>
{
    private readonly WatchEvent _event;
    private readonly AkkaKvSerializer _serializer;

    internal AkkaKvChange(WatchEvent item, string resumeToken, AkkaKvSerializer serializer) =>
        (_event, ResumeToken, _serializer) = (item, resumeToken, serializer);

    /// <summary>What has happened.</summary>
    public AkkaKvChangeKind Kind => _event switch
    {
        KeyChanged => AkkaKvChangeKind.Put,
        KeyDeleted => AkkaKvChangeKind.Delete,
        WatchReset => AkkaKvChangeKind.Reset,
        _ => AkkaKvChangeKind.CaughtUp,
    };

    /// <summary>The key of a put or a delete; empty for the other kinds.</summary>
    /// <exception cref="InvalidOperationException">The key is not valid UTF-8; use <see cref="KeyBytes"/>.</exception>
    public string Key => new AkkaKvEntry<T>(KeyBytes, default).Key;

    /// <summary>The key's bytes.</summary>
    public ReadOnlyMemory<byte> KeyBytes => _event switch
    {
        KeyChanged changed => changed.Key,
        KeyDeleted deleted => deleted.Key,
        _ => default,
    };

    /// <summary>
    /// The key's state, which has a value only for a put. The value is decoded on first use, so an invalid one does not end the watch.
    /// </summary>
    public AkkaKvEntry<T> Entry => field ??= _event is KeyChanged changed
        ? new AkkaKvEntry<T>(changed.Key, changed.Row, _serializer, decodesOnUse: true)
        : new AkkaKvEntry<T>(KeyBytes, default);

    /// <summary>The value of a put. For the other kinds, this is null, or throws if the type cannot be null.</summary>
    /// <exception cref="AkkaKvSiblingsException">The key has different concurrent values that the type cannot merge.</exception>
    /// <exception cref="AkkaKvRequestException">The value is not a valid <typeparamref name="T"/>.</exception>
    public T? Value => Entry.Value;

    /// <summary>
    /// Lets a later watch continue without missing a change after this one. It may repeat earlier changes. The first few changes of a new
    /// watch may have an empty token, which starts the watch again.
    /// </summary>
    public string ResumeToken { get; }
}

using AkkaKv.Protocol;

namespace AkkaKv;

/// <summary>A key's value and the metadata needed to update it.</summary>
/// <typeparam name="T">The type of the value.</typeparam>
public sealed class AkkaKvEntry<T>
{
    // Both are null if the key has no value.
    private readonly Lazy<DecodedSiblings<T>>? _siblings;
    private readonly Lazy<Resolved>? _resolved;

    /// <summary>An entry without a value.</summary>
    internal AkkaKvEntry(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> context) => (KeyBytes, Context, ETag) = (key, context, "");

    /// <summary>An entry with a value. A stream decodes it on first use, so that one invalid value does not end the stream.</summary>
    internal AkkaKvEntry(ReadOnlyMemory<byte> key, Found found, AkkaKvSerializer serializer, bool decodesOnUse = false)
    {
        (KeyBytes, Context, ETag, Exists) = (key, found.Context, found.ETag, found.Versions.Any(version => !version.IsDeleted));
        IsSloppy = found.IsSloppy;
        _siblings = decodesOnUse
            ? new(() => new DecodedSiblings<T>(key, found, serializer))
            : new(new DecodedSiblings<T>(key, found, serializer));
        _resolved = new(() => new Resolved(_siblings.Value.Resolve()));
        if (SiblingOrder.LastToExpire(found)?.ExpiresAtUnixMilliseconds is { } end)
            ExpiresAt = DateTimeOffset.FromUnixTimeMilliseconds(end);
    }

    /// <summary>The key.</summary>
    /// <exception cref="InvalidOperationException">The key is not valid UTF-8; use <see cref="KeyBytes"/>.</exception>
    public string Key => System.Text.Unicode.Utf8.IsValid(KeyBytes.Span)
        ? System.Text.Encoding.UTF8.GetString(KeyBytes.Span)
        : throw new InvalidOperationException($"The key is not valid UTF-8. Use {nameof(KeyBytes)}.");

    /// <summary>The key's bytes.</summary>
    public ReadOnlyMemory<byte> KeyBytes { get; }

    /// <summary>True if the key has a value.</summary>
    public bool Exists { get; }

    /// <summary>The value, or null if there is none. Siblings are merged with <see cref="IMergeable{T}"/>.</summary>
    /// <exception cref="AkkaKvSiblingsException">The <see cref="Siblings"/> differ, and the type cannot merge them.</exception>
    /// <exception cref="AkkaKvRequestException">
    /// The entry is from a watch or a listing, and is not a valid <typeparamref name="T"/>.
    /// </exception>
    /// <exception cref="InvalidOperationException">There is no value, and <typeparamref name="T"/> cannot be null.</exception>
    public T? Value => _resolved is null ? MissingValue.Of<T>(KeyText.Of(KeyBytes)) : _resolved.Value.Value;

    /// <summary>The concurrent values, oldest first. Usually there is only one.</summary>
    /// <exception cref="AkkaKvRequestException">
    /// The entry is from a watch or a listing, and is not a valid <typeparamref name="T"/>.
    /// </exception>
    public IReadOnlyList<T> Siblings => _siblings?.Value.Values ?? [];

    /// <summary>Changes with every write; empty if the key has no value. Pass it as <see cref="AkkaKvWriteOptions.IfMatch"/>.</summary>
    public string ETag { get; }

    /// <summary>
    /// Identifies the versions that this read returned. Pass it as <see cref="AkkaKvWriteOptions.Context"/> or
    /// <see cref="AkkaKvReadOptions.Context"/>.
    /// </summary>
    public ReadOnlyMemory<byte> Context { get; }

    /// <summary>When the value expires; null if never.</summary>
    public DateTimeOffset? ExpiresAt { get; }

    /// <summary>True if too few of the key's owners responded (a sloppy quorum), so the value, or its absence, may be stale.</summary>
    public bool IsSloppy { get; internal init; }

    /// <summary>With trimming, <see cref="Lazy{T}"/> accepts only a type that has a parameterless constructor.</summary>
    private readonly record struct Resolved(T Value);
}

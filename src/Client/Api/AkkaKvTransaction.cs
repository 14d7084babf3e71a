using AkkaKv.Protocol;

namespace AkkaKv;

/// <summary>One run of a transaction's callback. Reads see its own writes, which are buffered until it returns. Thread-safe.</summary>
public sealed class AkkaKvTransaction
{
    private readonly AkkaKvOptions _options;
    private readonly TransactionBuffer _buffer;

    internal AkkaKvTransaction(AkkaKvOptions options, TransactionBuffer buffer)
    {
        _options = options;
        _buffer = buffer;
    }

    /// <summary>Returns a key's value, or null if it has none. The transaction commits only if the key is unchanged.</summary>
    public async Task<T?> GetValueAsync<T>(string key)
        where T : class? =>
        Decode<T>(await _buffer.GetAsync(KeyText.ToBytes(key)).ConfigureAwait(false));

    /// <summary>Returns when a key's value expires; null if it never does, or if there is none. This also reads the key.</summary>
    /// <remarks>A time to live that is set in this transaction starts at the commit, so its result is an estimate.</remarks>
    public async Task<DateTimeOffset?> GetExpiryAsync(string key)
    {
        var value = await _buffer.GetAsync(KeyText.ToBytes(key)).ConfigureAwait(false);
        if (value?.ExpiresAtUnixMilliseconds is { } end) return DateTimeOffset.FromUnixTimeMilliseconds(end);
        return _options.TimeProvider.GetUtcNow() + value?.TimeToLive;
    }

    /// <summary>Replaces a key's value, type and expiry. To keep the last two, use <see cref="UpdateAsync"/>.</summary>
    /// <param name="key">The key.</param>
    /// <param name="value">The value.</param>
    /// <param name="timeToLive">Null if the value does not expire.</param>
    public void Put<T>(string key, T value, TimeSpan? timeToLive = null)
    {
        var (bytes, contentType) = ValueCodec.Encode(_options.Serializer, value);
        _buffer.Write(new Put(KeyText.ToBytes(key), bytes.ToArray()) { ContentType = contentType, TimeToLive = timeToLive });
    }

    /// <summary>Reads a key and changes its value. The key keeps its expiry, its content type and its unknown JSON members.</summary>
    /// <param name="key">The key.</param>
    /// <param name="change">Computes the new value from the current one, or from the default if there is none.</param>
    /// <param name="timeToLive">Replaces the expiry; null to keep it.</param>
    /// <returns>The new value.</returns>
    public async Task<T> UpdateAsync<T>(string key, Func<T?, T> change, TimeSpan? timeToLive = null)
    {
        ArgumentNullException.ThrowIfNull(change);
        var keyBytes = KeyText.ToBytes(key);
        T changed = default!;
        await _buffer.UpdateAsync(keyBytes, current =>
        {
            var value = Decode<T>(current);
            var origins = current is null ? ObjectOrigins.None : ObjectOrigins.Of(_options.Serializer, value);
            changed = change(value);
            var put = WithValue(keyBytes, current, origins, changed);
            return timeToLive is null ? put : put with { TimeToLive = timeToLive, ExpiresAtUnixMilliseconds = null };
        }).ConfigureAwait(false);
        return changed;
    }

    /// <summary>Deletes a key, if it exists.</summary>
    public void Delete(string key) => _buffer.Write(new Delete(KeyText.ToBytes(key)));

    /// <summary>Adds to a counter without reading it, so other changes cause no conflict. A missing key counts as 0.</summary>
    public void Add(string key, long by = 1) => _buffer.Write(new Add(KeyText.ToBytes(key), by));

    /// <summary>Commits only if the lock has been neither released nor acquired by another holder. A failure is not retried.</summary>
    public void Require(AkkaKvLease lease)
    {
        ArgumentNullException.ThrowIfNull(lease);
        _buffer.Require(TransactionCondition.HoldsLock(lease.Key, lease.FencingToken));
    }

    /// <summary>Discards all writes, so that the transaction changes nothing. The callback's result is still returned.</summary>
    /// <remarks>A later write throws. The callback still runs again if a key that it has read has changed.</remarks>
    public void Abort() => _buffer.Abort();

    internal async Task<T?> GetNullableAsync<T>(string key)
        where T : struct =>
        await _buffer.GetAsync(KeyText.ToBytes(key)).ConfigureAwait(false) is { } value ? Decode<T>(value) : null;

    private T? Decode<T>(Put? value) =>
        value is null ? default : ValueCodec.Decode<T>(_options.Serializer, value.Key, value.Value.ToArray(), value.ContentType);

    private Put WithValue<T>(ReadOnlyMemory<byte> key, Put? current, ObjectOrigins origins, T value)
    {
        var (bytes, contentType) = ValueUpdate.Encode(_options.Serializer, current, origins, value);
        if (current is null) return new Put(key, bytes.ToArray()) { ContentType = contentType };
        if (MergeableTypes.Of(current.ContentType) is { } type)
            return current with { Value = MergeableValues.Encode<T>(KeyText.Of(key), type, bytes) };
        return current with { Value = bytes.ToArray(), ContentType = contentType };
    }
}

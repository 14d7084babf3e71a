using System.ComponentModel;
using AkkaKv.Protocol;
using Newtonsoft.Json;

namespace AkkaKv.Hosting;

/// <summary>
/// A request for a typed value, which is stored with the client's <see cref="AkkaKvOptions.Serializer"/>. Failures arrive as a
/// <see cref="RequestFailure"/>, and exceptions from encoding or from an update as Akka's <c>Status.Failure</c>.
/// </summary>
/// <remarks>These messages contain the application's types, so Akka serializes them like the application's own messages.</remarks>
/// <param name="Key">The key.</param>
public abstract record ValueRequest(string Key)
{
    internal abstract TimeSpan? Timeout { get; }

    /// <exception cref="AkkaKvRequestException">The request has failed.</exception>
    internal abstract Task<object> RunAsync(IAkkaKvClient client);
}

/// <summary>Reads a value. The response is <see cref="ValueRead{T}"/>, even if the key has none.</summary>
/// <remarks>Different siblings that the type cannot merge are a <see cref="BadRequest"/>. A <see cref="Get"/> returns them.</remarks>
/// <typeparam name="T">The type of the value.</typeparam>
/// <param name="Key">The key.</param>
public sealed record GetValue<T>(string Key) : ValueRequest(Key)
{
    /// <summary>The options; null for the defaults.</summary>
    public AkkaKvReadOptions? Options { get; init; }

    internal override TimeSpan? Timeout => Options?.Timeout;

    internal override async Task<object> RunAsync(IAkkaKvClient client)
    {
        var entry = await client.GetEntryAsync<T>(Key, Options).ConfigureAwait(false);
        var value = entry.Exists ? entry.Value : default;
        return new ValueRead<T>(Key, entry.Exists, value) { ETag = entry.ETag, Context = entry.Context, IsSloppy = entry.IsSloppy };
    }
}

/// <summary>Stores a value. The response is <see cref="Written"/>.</summary>
/// <typeparam name="T">The type of the value.</typeparam>
/// <param name="Key">The key.</param>
/// <param name="Value">The value.</param>
public sealed record PutValue<T>(string Key, [property: JsonIgnore] T Value) : ValueRequest(Key)
{
    /// <summary>The options; null for the defaults.</summary>
    public AkkaKvWriteOptions? Options { get; init; }

    internal override TimeSpan? Timeout => Options?.Timeout;

    [JsonProperty]
    internal byte[]? EncodedValue { get => RemoteValue.Encode(Value); init => Value = RemoteValue.Decode<T>(value)!; }

    internal override async Task<object> RunAsync(IAkkaKvClient client) =>
        ReplyAnnotations.WithKey(await client.PutAsync(Key, Value, Options).ConfigureAwait(false), KeyText.ToBytes(Key));
}

/// <summary>
/// The base of an application's update messages. Reads a key, merges its siblings with <see cref="IMergeable{T}"/>, applies the change
/// and writes the result, retrying conflicts. The response is <see cref="ValueUpdated{T}"/>.
/// </summary>
/// <typeparam name="T">The type of the value.</typeparam>
/// <param name="Key">The key.</param>
public abstract record UpdateValue<T>(string Key) : ValueRequest(Key)
{
    /// <summary>The options, without a context or condition; null for the defaults.</summary>
    public AkkaKvWriteOptions? Options { get; init; }

    internal sealed override TimeSpan? Timeout => Options?.Timeout;

    /// <summary>Computes the new value. Runs outside any actor, and may run repeatedly.</summary>
    /// <param name="current">The current value, or the default if there is none.</param>
    public abstract T Apply(T? current);

    /// <summary>Stores the result of <see cref="Apply"/>. Override it to abort the update or to delete the key instead.</summary>
    /// <param name="current">The current value, or the default if there is none.</param>
    /// <param name="update">The choices.</param>
    public virtual AkkaKvUpdateResult<T> Decide(T? current, AkkaKvUpdate<T> update) => update.Put(Apply(current));

    internal sealed override async Task<object> RunAsync(IAkkaKvClient client)
    {
        var result = await client.UpdateAsync<T>(Key, decide: Decide, Options).ConfigureAwait(false);
        return new ValueUpdated<T>(Key, result.Value!) { Action = result.Action };
    }
}

/// <summary>The response to <see cref="GetValue{T}"/>.</summary>
/// <typeparam name="T">The type of the value.</typeparam>
/// <param name="Key">The key.</param>
/// <param name="Exists">True if the key has a value.</param>
/// <param name="Value">The value. Siblings are merged as in <see cref="AkkaKvEntry{T}.Value"/>.</param>
public sealed record ValueRead<T>(string Key, bool Exists, T? Value)
{
    private readonly T? _value = Value;

    /// <summary>The value, or null if there is none.</summary>
    /// <exception cref="InvalidOperationException">There is no value, and <typeparamref name="T"/> cannot be null.</exception>
    [JsonIgnore]
    public T? Value { get => Exists ? _value : MissingValue.Of<T>(Key); init => _value = value; }

    /// <inheritdoc cref="AkkaKvEntry{T}.ETag"/>
    public string ETag { get; init; } = "";

    /// <inheritdoc cref="AkkaKvEntry{T}.Context"/>
    public ReadOnlyMemory<byte> Context { get; init; }

    /// <inheritdoc cref="AkkaKvEntry{T}.IsSloppy"/>
    public bool IsSloppy { get; init; }

    [JsonProperty]
    internal byte[]? EncodedValue { get => RemoteValue.Encode(_value); init => _value = RemoteValue.Decode<T>(value); }

    /// <summary>Does not throw, so that a pattern can test <paramref name="exists"/>.</summary>
    public void Deconstruct(out string key, out bool exists, out T? value) => (key, exists, value) = (Key, Exists, _value);

    /// <inheritdoc/>
    public override string ToString() =>
        Exists ? $"ValueRead {{ Key = {Key}, Exists = True, Value = {_value} }}" : $"ValueRead {{ Key = {Key}, Exists = False }}";
}

/// <summary>An <see cref="UpdateValue{T}"/> has completed.</summary>
/// <typeparam name="T">The type of the value.</typeparam>
/// <param name="Key">The key.</param>
/// <param name="Value">The value after the update, or the default if there is none.</param>
public sealed record ValueUpdated<T>(string Key, [property: JsonIgnore] T Value)
{
    /// <summary>What <see cref="UpdateValue{T}.Decide"/> chose.</summary>
    [DefaultValue(AkkaKvUpdateAction.Put)]
    public AkkaKvUpdateAction Action { get; init; } = AkkaKvUpdateAction.Put;

    [JsonProperty]
    internal byte[]? EncodedValue { get => RemoteValue.Encode(Value); init => Value = RemoteValue.Decode<T>(value)!; }
}

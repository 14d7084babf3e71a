using System.Buffers;

namespace AkkaKv.Protocol;

/// <summary>Writes the result of an update function into the stored JSON, which changes only where the value has changed.</summary>
/// <remarks>
/// The function may modify its argument, so the earlier value is decoded again. A document that equals that value's JSON has nothing to
/// keep, which is the usual case. Any other is patched, and the result must read back as the new value.
/// </remarks>
/// <param name="serializer">A serializer that writes JSON.</param>
/// <param name="newValue">The function's result.</param>
/// <param name="origins">The objects of its argument.</param>
internal sealed class DocumentUpdate<T>(AkkaKvSerializer serializer, T newValue, ObjectOrigins origins)
{
    private readonly JsonValueSerializer? _builtIn = serializer as JsonValueSerializer;

    private JsonShape Shape => new(_builtIn?.ContractOf<T>());

    /// <summary>Returns the document to store.</summary>
    /// <param name="siblings">The stored documents, in order of precedence.</param>
    /// <param name="updated">The new value's JSON.</param>
    /// <param name="onConflict">See <see cref="UnknownMembers"/>.</param>
    /// <exception cref="NotSupportedException">No document has both the new value and the unknown members.</exception>
    public ReadOnlyMemory<byte> Apply(IReadOnlyList<ReadOnlyMemory<byte>> siblings, ReadOnlyMemory<byte> updated, Action<string> onConflict)
    {
        if (updated.Span is not [(byte)'{' or (byte)'[', ..]) return updated;
        var originals = siblings.Select(json => (Json: json, Before: TryRewrite(json))).ToList();
        if (originals.TrueForAll(one => one.Json.Span.SequenceEqual(one.Before.Span))) return updated;

        var documents = originals.Select(one => (Stored: Parse(one.Json), one.Before)).Where(one => one.Stored is not null).ToList();
        if (documents.Count == 0 || JsonTree.TryParse(updated) is not { } written) return updated;
        var after = new DocumentSpelling(documents.Select(one => one.Stored!), Shape).Apply(written, Shape);

        var unknownMembers = new UnknownMembers(onConflict);
        var result = documents.Select(one => Patch(one.Stored!, JsonTree.TryParse(one.Before), after, updated))
            .Aggregate((target, source) => unknownMembers.Combine(target, source, after));
        return siblings.Count == 1 && result == documents[0].Stored ? siblings[0] : result.ToUtf8();
    }

    private JsonTree Patch(JsonTree stored, JsonTree? before, JsonTree after, ReadOnlyMemory<byte> updated)
    {
        if (origins != ObjectOrigins.None && before is not null)
        {
            var oldValue = serializer.Deserialize<T>(stored.ToUtf8().Span);
            origins.Mark(ObjectWalk.ObjectsOf(oldValue, Shape, before), ObjectWalk.ObjectsOf(newValue, Shape, after));
        }

        var patched = DocumentPatch.Apply(stored, before, after, Shape);
        if (ReadsBack(patched, after, updated)) return patched;

        // Members depend on each other, as when a setter accepts a former name. Write all of those that the type knows.
        patched = DocumentPatch.Apply(stored, DocumentPatch.KnownPartOf(stored, Shape), after, Shape);
        if (ReadsBack(patched, after, updated)) return patched;
        throw new NotSupportedException(
            $"The stored members that {typeof(T)} lacks would change how its new value is read. Nothing was changed. "
            + "Update the value as a JsonObject, or replace it with a put.");
    }

    private bool ReadsBack(JsonTree patched, JsonTree after, ReadOnlyMemory<byte> updated)
    {
        var json = patched.ToUtf8();
        if (after.IsEquivalentTo(Reread(json))) return true;

        // The new value itself may read back differently. One that changes by itself, as with the clock, cannot be compared.
        var expected = Reread(updated);
        var actual = Reread(json);
        return expected is null || expected.IsEquivalentTo(actual) || (actual is not null && !expected.IsEquivalentTo(Reread(updated)));
    }

    private JsonTree? Parse(ReadOnlyMemory<byte> stored) =>
        _builtIn is null ? JsonTree.TryParse(stored) : JsonTree.TryParse(stored, _builtIn.AlignNames<T>(stored.Span));

    private JsonTree? Reread(ReadOnlyMemory<byte> json) => JsonTree.TryParse(TryRewrite(json));

    /// <summary>Decodes a document and encodes it again. Returns nothing if the application's constructor or getter throws.</summary>
    private ReadOnlyMemory<byte> TryRewrite(ReadOnlyMemory<byte> json)
    {
        try
        {
            var value = serializer.Deserialize<T>(json.Span);
            var buffer = new ArrayBufferWriter<byte>();
            if (_builtIn is null) serializer.Serialize(buffer, value);
            else _builtIn.SerializeUnchecked(buffer, value);
            return buffer.WrittenMemory;
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            return default;
        }
    }
}

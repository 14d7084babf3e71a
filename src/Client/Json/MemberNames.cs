using System.Buffers;
using System.Collections.Concurrent;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace AkkaKv.Protocol;

/// <summary>
/// Renames the members of other writers' JSON, such as <c>maxItems</c> or <c>max_items</c>, to the names in a type's contract. An exact
/// name always takes precedence.
/// </summary>
/// <remarks>
/// <see cref="JsonSerializerOptions.PropertyNameCaseInsensitive"/> would reject types with two names that differ only in case, let the last
/// spelling win, and change how extension data and <c>JsonObject</c> members are read.
/// </remarks>
internal sealed class MemberNames(JsonSerializerOptions options)
{
    private readonly ConcurrentDictionary<JsonTypeInfo, Member[]> _membersByContract = new();

    /// <summary>Returns the JSON with the contract's names. It is copied only if a name changes.</summary>
    /// <exception cref="JsonException">The JSON is invalid.</exception>
    public ReadOnlySpan<byte> Align(ReadOnlySpan<byte> json, JsonTypeInfo contract)
    {
        var reader = new Utf8JsonReader(json, new JsonReaderOptions
        {
            AllowTrailingCommas = options.AllowTrailingCommas,
            CommentHandling = options.ReadCommentHandling,
            MaxDepth = options.MaxDepth,
        });
        if (contract.Kind == JsonTypeInfoKind.None || !reader.Read()) return json;
        List<Renaming>? renamings = null;
        Visit(ref reader, contract.Type, ref renamings);
        if (renamings is null) return json;

        var (aligned, copied) = (new ArrayBufferWriter<byte>(json.Length), 0);
        foreach (var (start, length, member) in renamings.OrderBy(renaming => renaming.Start))
        {
            aligned.Write(json[copied..start]);
            aligned.Write(JsonEncodedText.Encode(member.Name).EncodedUtf8Bytes);
            copied = start + length;
        }

        aligned.Write(json[copied..]);
        return aligned.WrittenSpan;
    }

    private void Visit(ref Utf8JsonReader reader, Type? type, ref List<Renaming>? renamings)
    {
        if (reader.TokenType is not (JsonTokenType.StartObject or JsonTokenType.StartArray)) return;
        var contract = JsonContracts.Of(type, options);
        if (contract is { Kind: JsonTypeInfoKind.Object } && reader.TokenType == JsonTokenType.StartObject)
        {
            VisitObject(ref reader, _membersByContract.GetOrAdd(contract, MembersOf), ref renamings);
        }
        else if (contract is { Kind: JsonTypeInfoKind.Enumerable or JsonTypeInfoKind.Dictionary })
        {
            var element = contract.ElementType;
            while (reader.Read() && reader.TokenType is not (JsonTokenType.EndObject or JsonTokenType.EndArray))
                Visit(ref reader, element, ref renamings);
        }
        else
        {
            reader.Skip();
        }
    }

    private void VisitObject(ref Utf8JsonReader reader, Member[] members, ref List<Renaming>? renamings)
    {
        var isPresent = members.Length <= 256 ? stackalloc bool[members.Length] : new bool[members.Length];
        Dictionary<int, Renaming>? candidates = null;
        var index = -1;
        while (reader.Read() && reader.TokenType == JsonTokenType.PropertyName)
        {
            if ((index = IndexOfExact(ref reader, members, index + 1)) >= 0) isPresent[index] = true;
            else if ((index = IndexOfSimilar(ref reader, members)) >= 0)
                (candidates ??= [])[index] = new Renaming((int)reader.TokenStartIndex + 1, reader.ValueSpan.Length, members[index]);
            reader.Read();
            Visit(ref reader, index < 0 ? null : members[index].Type, ref renamings);
        }

        if (candidates is null) return;
        foreach (var (position, renaming) in candidates)
        {
            if (!isPresent[position]) (renamings ??= []).Add(renaming);
        }
    }

    /// <summary>Names usually come in the contract's order, so the search begins at the expected one.</summary>
    private static int IndexOfExact(ref Utf8JsonReader reader, Member[] members, int expected)
    {
        for (var step = 0; step < members.Length; step++)
        {
            var index = (expected + step) % members.Length;
            if (reader.ValueTextEquals(members[index].Name)) return index;
        }

        return -1;
    }

    private static int IndexOfSimilar(ref Utf8JsonReader reader, Member[] members)
    {
        var folded = Fold(reader.ValueIsEscaped ? reader.GetString()! : Encoding.UTF8.GetString(reader.ValueSpan));
        return Array.FindIndex(members, member => member.Folded == folded);
    }

    /// <summary>Ignores case and separators. A leading separator usually marks metadata, such as <c>_id</c>, so it counts.</summary>
    public static string Fold(string name) =>
        string.Concat(name.Where((letter, index) => index == 0 || letter is not ('_' or '-'))).ToUpperInvariant();

    private static Member[] MembersOf(JsonTypeInfo contract)
    {
        var derived = contract.PolymorphismOptions?.DerivedTypes.Select(one => contract.Options.GetTypeInfo(one.DerivedType)) ?? [];
        var members = derived.Prepend(contract).SelectMany(one => one.Properties).Where(property => !property.IsExtensionData)
            .Select(property => (property.Name, Type: property.CustomConverter is null ? property.PropertyType : null)).ToList();
        if (contract.PolymorphismOptions is { } polymorphism) members.Add((polymorphism.TypeDiscriminatorPropertyName, null));
        // If derived types use one name for different types, its value is left unchanged.
        return
        [
            .. members.Distinct().GroupBy(member => member.Name).Select(same =>
                new Member(Encoding.UTF8.GetBytes(same.Key), Fold(same.Key), same.Count() == 1 ? same.First().Type : null)),
        ];
    }

    private sealed record Member(byte[] Name, string Folded, Type? Type);

    private readonly record struct Renaming(int Start, int Length, Member Member);
}

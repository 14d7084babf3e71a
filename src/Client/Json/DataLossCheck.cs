using System.Collections.Concurrent;
using System.Reflection;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization.Metadata;

namespace AkkaKv.Protocol;

/// <summary>Rejects an object that would read back with different content. Runs before each object is written, at any depth.</summary>
/// <remarks>
/// For most types this is one type comparison. Only a type with properties that may hold state but cannot be set pays for a trial round
/// trip. The trial runs on every write, because a default value survives it even if other values do not.
/// </remarks>
internal sealed class DataLossCheck
{
    private readonly JsonTypeInfo _contract;
    private readonly JsonSerializerOptions _readOptions;
    private readonly bool _hasOnlyPrivateState;
    private readonly string? _attributeProblem;
    private readonly string[] _unsettableProperties;
    private readonly ConcurrentDictionary<Type, string?> _lostMemberByDerivedType = new();

    private DataLossCheck(JsonTypeInfo contract, JsonSerializerOptions readOptions)
    {
        (_contract, _readOptions) = (contract, readOptions);
        _attributeProblem = ForeignAttributes.FindProblem(contract);
        var hasPrivateState = TypeMembers.HasPrivateState(contract.Type);
        _hasOnlyPrivateState = hasPrivateState && contract.Properties.Count == 0;
        var members = contract.Properties.Select(property => TypeMembers.MemberOf(contract, property)?.Name);
        // A property may expose a public field that was left out because of its name.
        var hasUnstoredState = hasPrivateState || TypeMembers.AreHidden
            || TypeMembers.DataMembers(contract.Type).OfType<FieldInfo>().Select(field => field.Name).Except(members).Any();
        _unsettableProperties = [.. contract.Properties.Where(MayLoseState).Select(property => property.Name)];

        bool MayLoseState(JsonPropertyInfo property) => property.Get is not null && TypeMembers.MemberOf(contract, property) is var member
            && (property.Set is null
                ? hasUnstoredState || member is null || TypeMembers.StorageOf(member) is not null
                : ReadOnlyMember.IsInaccessible(member));
    }

    /// <summary>Adds the check to a contract. The trial round trip uses <paramref name="readOptions"/>, which have no checks.</summary>
    public static void AddTo(JsonTypeInfo contract, JsonSerializerOptions readOptions)
    {
        // The trial must run before the object counts as its own enclosing object.
        if (contract.Kind == JsonTypeInfoKind.Object && Nullable.GetUnderlyingType(contract.Type) is null)
            contract.OnSerializing = new DataLossCheck(contract, readOptions).Check + contract.OnSerializing;
    }

    private void Check(object value)
    {
        var (declared, actual) = (_contract.Type, value.GetType());
        if (actual != declared && _lostMemberByDerivedType.GetOrAdd(actual, FindUndeclaredMember) is { } member)
        {
            throw new NotSupportedException(
                $"{actual} loses {member} when it is stored as {declared}. Use its own type, or add [JsonDerivedType] to the base type.");
        }

        if (_attributeProblem is not null) throw new NotSupportedException(_attributeProblem);

        if (_hasOnlyPrivateState)
            throw new NotSupportedException($"{declared} loses its content as JSON. Add public properties or a JsonConverter.");

        if (TypeMembers.AreHidden && _contract.Properties.Count == 0 && !EqualsEmptyInstance(value))
        {
            throw new NotSupportedException(
                $"{declared} loses any private state as JSON, which NativeAOT cannot check. Make it a record, or add public properties.");
        }

        if (_unsettableProperties.Length > 0 && FindChangedProperty(value) is { } property)
        {
            throw new NotSupportedException(
                $"{declared} loses '{property}' as JSON. Add a setter, a constructor parameter or a JsonConverter, or use [JsonIgnore].");
        }
    }

    private bool EqualsEmptyInstance(object value) =>
        value.GetType() != _contract.Type || value.Equals(_readOptions.GetTypeInfo(_contract.Type).CreateObject?.Invoke());

    private string? FindUndeclaredMember(Type derived)
    {
        // With polymorphism configured, a derived type gets here only if the application asked to fall back to the base type.
        if (_contract.PolymorphismOptions is not null) return null;
        if (TypeMembers.AreHidden && !_readOptions.TryGetTypeInfo(derived, out _)) return "any additional members";
        // Members that a generated proxy adds, as in Entity Framework, are not application data.
        var names = TypeMembers.AreHidden
            ? _readOptions.GetTypeInfo(derived).Properties.Where(property => property.Get is not null).Select(property => property.Name)
                .Except(_contract.Properties.Select(property => property.Name))
            : TypeMembers.DataMembers(derived).Where(member => !member.Module.Assembly.IsDynamic).Select(member => member.Name)
                .Except(TypeMembers.PublicMembers(_contract.Type).Select(member => member.Name));
        return names.Select(name => $"'{name}'").FirstOrDefault();
    }

    private string? FindChangedProperty(object value)
    {
        var contract = _readOptions.GetTypeInfo(_contract.Type);
        var written = JsonSerializer.SerializeToNode(value, contract)!;
        object? copy;
        try
        {
            copy = written.Deserialize(contract);
        }
        catch (ReadOnlyMember.InaccessibleException e)
        {
            throw new NotSupportedException(e.Message, e);
        }
        catch (Exception e) when (e is NotSupportedException or InvalidOperationException)
        {
            // Reading this type fails with an error, so nothing is lost silently. The application may read the JSON as another type.
            return null;
        }

        var restored = JsonSerializer.SerializeToNode(copy, contract)!;
        // A property that changes by itself, such as an age computed from the clock, differs in the original too.
        return _unsettableProperties.FirstOrDefault(name => !JsonNode.DeepEquals(written[name], restored[name])
            && JsonNode.DeepEquals(written[name], JsonSerializer.SerializeToNode(value, contract)![name]));
    }
}

using System.Collections;
using System.ComponentModel;
using System.Reflection;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization.Metadata;

namespace AkkaKv.Protocol;

/// <summary>
/// Restores a member that System.Text.Json writes but does not read: a private setter, a get-only auto-property or a readonly field.
/// </summary>
/// <remarks>
/// The object that the constructor put there may have a comparer or event handlers, which are not stored. It is therefore kept and filled
/// with the stored content if possible, and replaced otherwise.
/// </remarks>
internal sealed class ReadOnlyMember
{
    private readonly JsonTypeInfo _owner;
    private readonly JsonPropertyInfo _property;
    private readonly Func<object, object?> _get;
    private readonly Action<object, object?> _replace;

    /// <summary>The member's value in another new instance of the owner; null if that is unknown.</summary>
    private readonly Lazy<object?> _otherValue;

    private ReadOnlyMember(JsonTypeInfo owner, JsonPropertyInfo property, Action<object, object?> replace, JsonSerializerOptions options)
    {
        (_owner, _property, _get, _replace) = (owner, property, property.Get!, replace);
        _otherValue = new Lazy<object?>(() =>
        {
            try
            {
                return _get(JsonContracts.CreateEmpty(options.GetTypeInfo(owner.Type))!);
            }
            catch (Exception)
            {
                // The application's constructor rejected the empty input.
                return null;
            }
        });
    }

    /// <summary>Adds the missing setters to a contract. The <paramref name="options"/> are those without this modifier.</summary>
    public static void AddSetters(JsonTypeInfo contract, JsonSerializerOptions options)
    {
        foreach (var property in contract.Properties)
        {
            if (property is not { Get: not null, Set: null, IsExtensionData: false }) continue;
            if (TypeMembers.MemberOf(contract, property) is not { } member) continue;
            if (member is FieldInfo ? options.IgnoreReadOnlyFields : options.IgnoreReadOnlyProperties) continue;
            // A setter for a type that cannot be deserialized would make the whole value unreadable.
            if (SetterOf(member) is not { } setter || !JsonContracts.CanDeserialize(property, options)) continue;
            property.Set = new ReadOnlyMember(contract, property, setter, options).Restore;
        }
    }

    /// <summary>True for an auto-property whose backing field is hidden in native code, so that it cannot be replaced.</summary>
    public static bool IsInaccessible(MemberInfo? member) => TypeMembers.AreHidden && member is PropertyInfo { CanWrite: false }
        && TypeMembers.IsAutoProperty(member) && TypeMembers.StorageOf(member) is null;

    private static Action<object, object?>? SetterOf(MemberInfo member)
    {
        if (member is PropertyInfo { CanWrite: true } property) return property.SetValue;
        if (TypeMembers.StorageOf(member) is { } field) return field.SetValue;
        return IsInaccessible(member) ? (_, _) => throw new InaccessibleException(member) : null;
    }

    private void Restore(object owner, object? stored)
    {
        var current = CurrentValue(owner);
        if (current is not null && stored is not null && CanFill(owner, current, stored))
        {
            // Handlers of the object's events may change members that have already been read.
            var undo = RaisesEvents(current) ? SaveOtherMembers(owner) : null;
            var isFilled = current is IEnumerable ? MutableCollection.TryFill(current, (IEnumerable)stored) : TryCopy(stored, current);
            undo?.Invoke();
            if (isFilled) return;
        }
        else if (HaveSameContent(current, stored))
        {
            return;
        }

        _replace(owner, stored);
    }

    private object? CurrentValue(object owner)
    {
        try
        {
            return _get(owner);
        }
        catch (Exception)
        {
            // An application's getter may throw until its private setter has been called.
            return null;
        }
    }

    /// <summary>Filling a copy would have no effect, and filling a shared default would change other objects.</summary>
    private bool CanFill(object owner, object current, object stored) =>
        (current is IEnumerable ? MutableCollection.Is(current) : current.GetType() == stored.GetType() && RaisesEvents(current))
        && ReferenceEquals(current, _get(owner)) && !ReferenceEquals(current, _otherValue.Value);

    private static bool RaisesEvents(object value) =>
        value is INotifyPropertyChanged or IBindingList || TypeMembers.Fields(value.GetType()).Any(TypeMembers.IsCallback);

    private bool TryCopy(object source, object target)
    {
        if (JsonContracts.Of(target.GetType(), _owner.Options) is not { Kind: JsonTypeInfoKind.Object } contract) return false;
        foreach (var property in contract.Properties)
        {
            if (property is not { Get: { } get, Set: { } set } || RuntimeTypes.Contains(property.PropertyType)) continue;
            set(target, get(source));
        }

        return HaveSameContent(target, source);
    }

    private Action? SaveOtherMembers(object owner)
    {
        Action? undo = null;
        foreach (var other in _owner.Properties)
        {
            if (other == _property || other is not { Get: { } get, Set: { } set }) continue;
            var value = get(owner);
            // A second view of the same object must keep the new content.
            if (ReferenceEquals(value, _get(owner))) continue;
            var items = MutableCollection.Is(value) ? MutableCollection.ItemsOf(value) : null;
            undo += () =>
            {
                if (!Equals(get(owner), value)) set(owner, value);
                else if (items is not null && !items.SequenceEqual(MutableCollection.ItemsOf(value!)))
                    MutableCollection.TryFill(value!, items);
            };
        }

        return undo;
    }

    private bool HaveSameContent(object? current, object? stored)
    {
        // In native code, the getter is an auto-property's. Otherwise it may return a fallback, and the setter must still be called.
        if (current is null || stored is null) return TypeMembers.AreHidden && current == stored;
        if (!TypeMembers.AreHidden && (current is string || current.GetType().IsValueType)) return false;
        if (_property.CustomConverter is not null) return current.Equals(stored);
        if (current.GetType() != stored.GetType() && current is not IEnumerable && current.GetType() != typeof(object)) return false;
        var contract = _owner.Options.GetTypeInfo(_property.PropertyType);
        using var scope = BackReferences.Enter();
        try
        {
            return JsonNode.DeepEquals(JsonSerializer.SerializeToNode(current, contract), JsonSerializer.SerializeToNode(stored, contract));
        }
        catch (Exception)
        {
            // The constructor's value may be incomplete, such as a default ImmutableArray, or a getter of it may throw.
            return false;
        }
    }

    /// <summary>A stored value differs from the constructor's, and native code cannot set the member.</summary>
    internal sealed class InaccessibleException(MemberInfo member) : JsonException(
        $"{member.DeclaringType} loses '{member.Name}' as JSON, because NativeAOT cannot set a get-only property. Add a private setter.");
}

using System.Collections.Frozen;
using System.Runtime.Serialization;
using Akka.Actor;
using Akka.Serialization;
using Hyperion;
using Serializer = Akka.Serialization.Serializer;

namespace AkkaKv.Protocol;

/// <summary>
/// Serializes <see cref="IControlMessage"/> types with Hyperion. Types that are not on the allowlist are rejected before they are
/// instantiated.
/// </summary>
/// <remarks>
/// <para>Hyperion applies its type filter only to types that the payload names. The filter does not catch oversized arrays, types used as
/// values, or nesting deep enough to overflow the stack. The payload is therefore first validated against the fields of the allowed types
/// (<see cref="ControlShape"/>), and the filter is a second line of defense. Persistent data and frequent messages use a schema instead
/// (<see cref="ProtocolSerializer"/>).</para>
/// <para>Akka's <see cref="HyperionSerializer"/> does the work but is not registered with the actor system, because under its own ID it
/// would accept any type that a peer names.</para>
/// </remarks>
internal sealed class ControlSerializer : Serializer
{
    /// <summary>The serializer's ID on the wire. Akka reserves IDs up to 100.</summary>
    public const int SerializerId = 4712;

    /// <summary>A type's index is its number on the wire: append only.</summary>
    private static Type[] KnownTypes { get; } =
    [
        typeof(MemberCard), typeof(Ballot), typeof(RingQuery), typeof(RingAnswer), typeof(RingPrepare), typeof(RingPromise),
        typeof(RingAccept), typeof(RingAccepted), typeof(RingReject), typeof(RingDecided),
        typeof(EpochPrepare), typeof(EpochPromise), typeof(EpochAccept), typeof(EpochAccepted), typeof(EpochReject),
        typeof(MoveReportQuery), typeof(MoveReport), typeof(JoinRequest),
        typeof(LoadQuery), typeof(RetiredMessage),
        typeof(NodeReportQuery), typeof(NodeReport),
        typeof(CompactionQuery),
        typeof(DiagnosticQuery),
        typeof(RingVersion), typeof(RingNotice), typeof(RingFetch), typeof(RingDecidedHash),
        typeof(EpochAcceptDelta), typeof(EpochPromiseDelta), typeof(DeltaRejected),
    ];

    private static readonly ControlShape Shape = new(KnownTypes);

    /// <summary>
    /// Created without the actor system, so that it ignores the application's <c>HyperionSerializerSetup</c>. All nodes must use the same
    /// settings. Shared, because it compiles code for each type, and Akka recreates its serializers whenever an extension adds settings.
    /// </summary>
    private static readonly HyperionSerializer Shared = new(null!, new HyperionSerializerSettings(
        preserveObjectReferences: false,
        versionTolerance: true,
        knownTypesProvider: typeof(ControlTypes),
        packageNameOverrides: [],
        surrogates: [],
        disallowUnsafeType: true,
        typeFilter: new AllowList()));

    /// <summary>Called by Akka.</summary>
    public ControlSerializer(ExtendedActorSystem system)
        : base(system)
    {
    }

    /// <inheritdoc/>
    public override int Identifier => SerializerId;

    /// <inheritdoc/>
    public override bool IncludeManifest => false;

    /// <inheritdoc/>
    public override byte[] ToBinary(object obj)
    {
        if (obj is not IControlMessage || !KnownTypes.Contains(obj.GetType()))
            throw new SerializationException($"{obj.GetType()} is not a control message.");
        return Shared.ToBinary(obj);
    }

    /// <inheritdoc/>
    public override object FromBinary(byte[] bytes, Type type)
    {
        try
        {
            Shape.Check(bytes);
            return Shared.FromBinary(bytes, typeof(object)) as IControlMessage
                ?? throw new SerializationException("The bytes are not a control message.");
        }
        catch (Exception e) when (e is not SerializationException)
        {
            throw new SerializationException($"Invalid control message: {e.Message}", e);
        }
    }

    /// <summary>Created by <see cref="HyperionSerializer"/>.</summary>
    private sealed class ControlTypes : IKnownTypesProvider
    {
        public IEnumerable<Type> GetKnownTypes() => KnownTypes;
    }

    /// <summary>Called with the assembly-qualified name when sending, and with the name in the bytes when receiving.</summary>
    private sealed class AllowList : ITypeFilter
    {
        private static readonly FrozenSet<string> Names =
            KnownTypes.Select(type => type.AssemblyQualifiedName!).ToFrozenSet();

        public bool IsAllowed(string typeName) => Names.Contains(typeName);
    }
}

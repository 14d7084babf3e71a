using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;

namespace AkkaKv.Node;

/// <summary>Source-generated metadata for every request and response body. Use it through <see cref="ApiJson"/>.</summary>
[JsonSourceGenerationOptions(JsonSerializerDefaults.Web, GenerationMode = JsonSourceGenerationMode.Metadata)]
[JsonSerializable(typeof(AkkaClusterResponse))]
[JsonSerializable(typeof(AkkaCommandResponse))]
[JsonSerializable(typeof(AkkaEventInfo))]
[JsonSerializable(typeof(BackupMetadataResponse))]
[JsonSerializable(typeof(ClusterStatus))]
[JsonSerializable(typeof(CommitResponse))]
[JsonSerializable(typeof(CompactionResponse))]
[JsonSerializable(typeof(ConfigResponse))]
[JsonSerializable(typeof(CounterResponse))]
[JsonSerializable(typeof(CutLinksResponse))]
[JsonSerializable(typeof(DisksResponse))]
[JsonSerializable(typeof(ErrorResponse))]
[JsonSerializable(typeof(EventsResponse))]
[JsonSerializable(typeof(ExchangesResponse))]
[JsonSerializable(typeof(ExplainResponse))]
[JsonSerializable(typeof(HintsResponse))]
[JsonSerializable(typeof(JsonElement))]
[JsonSerializable(typeof(JsonObject))]
[JsonSerializable(typeof(KeyResponse))]
[JsonSerializable(typeof(LanesResponse))]
[JsonSerializable(typeof(LastBackupInfo))]
[JsonSerializable(typeof(LeaseResponse))]
[JsonSerializable(typeof(MemberStatistics))]
[JsonSerializable(typeof(MovesResponse))]
[JsonSerializable(typeof(MultiGetBody))]
[JsonSerializable(typeof(MultiPutBody))]
[JsonSerializable(typeof(MultiResponse))]
[JsonSerializable(typeof(ReadinessResponse))]
[JsonSerializable(typeof(RepairResponse))]
[JsonSerializable(typeof(PlanResponse))]
[JsonSerializable(typeof(RingResponse))]
[JsonSerializable(typeof(RulesResponse))]
[JsonSerializable(typeof(ShortRingResponse))]
internal sealed partial class ApiJsonContext : JsonSerializerContext;

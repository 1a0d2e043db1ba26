// Generated from proto/ by `nx run protocol:generate`. Do not edit.
/* eslint-disable */
// DO NOT EDIT! This is a generated file. Edit the source file instead and regenerate.

/** Namespace dnd. */
export declare namespace dnd {

    /** Namespace v1. */
    namespace v1 {

        /**
         * Properties of an Entry.
         * @deprecated Use dnd.v1.Entry.$Properties instead.
         */
        interface IEntry extends dnd.v1.Entry.$Properties {
        }

        /** One version of one key. Nodes store entries and send them to each other in the same form. */
        class Entry {

            /**
             * Constructs a new Entry.
             * @param [properties] Properties to set
             */
            constructor(properties?: dnd.v1.Entry.$Properties);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];

            /** The key: 1 to 2,048 bytes of UTF-8. */
            key: string;

            /**
             * Orders the writes of the key. A version has 19, 38 or 57 base-36 digits; see "Versions" in
             * SPEC.md for their order.
             */
            version: string;

            /** The media type of the value, at most 256 bytes. Absent means application/json. */
            contentType: (string|null);

            /**
             * The value, at most 16 MiB. An entry without a value is a tombstone: the key is deleted. An
             * empty value is still a value.
             */
            value: (Uint8Array|null);

            /**
             * From this time on, the entry counts as a tombstone with the same version. Absent if the entry
             * does not expire.
             */
            expiresAt: (number|null);

            /**
             * The grace period of the tombstone is one hour instead of seven days. It counts from
             * `received_at`, or else `expires_at`, and is rounded up to a full hour. A writer may set this only
             * if the entry replaces nothing that it has seen, or an entry that had this flag and expired no
             * later. A replica clears the flag if that does not hold for the entry that it has itself.
             */
            shortTombstone: boolean;

            /**
             * When a replica received this entry, if it replaced an older one there more than an hour after
             * it was deleted or had expired. The seven days of its tombstone then count from this time.
             */
            receivedAt: (number|null);
        }

        namespace Entry {

            /** Properties of an Entry. */
            interface $Properties {

                /** The key: 1 to 2,048 bytes of UTF-8. */
                key?: string;

                /**
                 * Orders the writes of the key. A version has 19, 38 or 57 base-36 digits; see "Versions" in
                 * SPEC.md for their order.
                 */
                version?: string;

                /** The media type of the value, at most 256 bytes. Absent means application/json. */
                contentType?: (string|null);

                /**
                 * The value, at most 16 MiB. An entry without a value is a tombstone: the key is deleted. An
                 * empty value is still a value.
                 */
                value?: (Uint8Array|null);

                /**
                 * From this time on, the entry counts as a tombstone with the same version. Absent if the entry
                 * does not expire.
                 */
                expiresAt?: (number|null);

                /**
                 * The grace period of the tombstone is one hour instead of seven days. It counts from
                 * `received_at`, or else `expires_at`, and is rounded up to a full hour. A writer may set this only
                 * if the entry replaces nothing that it has seen, or an entry that had this flag and expired no
                 * later. A replica clears the flag if that does not hold for the entry that it has itself.
                 */
                shortTombstone?: boolean;

                /**
                 * When a replica received this entry, if it replaced an older one there more than an hour after
                 * it was deleted or had expired. The seven days of its tombstone then count from this time.
                 */
                receivedAt?: (number|null);

                /** Unknown fields preserved while decoding when enabled */
                $unknowns?: Uint8Array[];
            }

            /** Shape of an Entry. */
            type $Shape = dnd.v1.Entry.$Properties;
        }

        /**
         * Properties of an EntryHeader.
         * @deprecated Use dnd.v1.EntryHeader.$Properties instead.
         */
        interface IEntryHeader extends dnd.v1.EntryHeader.$Properties {
        }

        /**
         * What a replica knows about an entry without reading its value. A header can be compared, but it
         * cannot be stored or replicated.
         */
        class EntryHeader {

            /**
             * Constructs a new EntryHeader.
             * @param [properties] Properties to set
             */
            constructor(properties?: dnd.v1.EntryHeader.$Properties);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];

            /** See Entry.key. */
            key: string;

            /** See Entry.version. */
            version: string;

            /** The size of the value in bytes. Absent for a tombstone. */
            size: (number|null);

            /** See Entry.expires_at. */
            expiresAt: (number|null);

            /** See Entry.short_tombstone. */
            shortTombstone: boolean;

            /** See Entry.received_at. */
            receivedAt: (number|null);

            /** The media type of the value. Present only in response to ReadRequest.omit_values. */
            contentType: (string|null);
        }

        namespace EntryHeader {

            /** Properties of an EntryHeader. */
            interface $Properties {

                /** See Entry.key. */
                key?: string;

                /** See Entry.version. */
                version?: string;

                /** The size of the value in bytes. Absent for a tombstone. */
                size?: (number|null);

                /** See Entry.expires_at. */
                expiresAt?: (number|null);

                /** See Entry.short_tombstone. */
                shortTombstone?: boolean;

                /** See Entry.received_at. */
                receivedAt?: (number|null);

                /** The media type of the value. Present only in response to ReadRequest.omit_values. */
                contentType?: (string|null);

                /** Unknown fields preserved while decoding when enabled */
                $unknowns?: Uint8Array[];
            }

            /** Shape of an EntryHeader. */
            type $Shape = dnd.v1.EntryHeader.$Properties;
        }

        /**
         * Properties of an Update.
         * @deprecated Use dnd.v1.Update.$Properties instead.
         */
        interface IUpdate extends dnd.v1.Update.$Properties {
        }

        /**
         * A batch of entries. The receiver keeps each entry whose version wins over the one it has,
         * so updates can be reordered and repeated.
         */
        class Update {

            /**
             * Constructs a new Update.
             * @param [properties] Properties to set
             */
            constructor(properties?: dnd.v1.Update.$Properties);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];

            /** The entries, which may include tombstones. */
            entries: dnd.v1.Entry[];
        }

        namespace Update {

            /** Properties of an Update. */
            interface $Properties {

                /** The entries, which may include tombstones. */
                entries?: dnd.v1.Entry.$Properties[];

                /** Unknown fields preserved while decoding when enabled */
                $unknowns?: Uint8Array[];
            }

            /** Shape of an Update. */
            type $Shape = dnd.v1.Update.$Properties;
        }

        /**
         * Properties of a Packet.
         * @deprecated Use dnd.v1.Packet.$Properties instead.
         */
        interface IPacket extends dnd.v1.Packet.$Properties {
        }

        /**
         * The payload of one datagram. It may combine several of the messages below.
         *
         * A packet is accepted if it has the receiver's `cluster_id`. One without a `cluster_id` is accepted
         * if its sender is a member, if `recipient` is the receiver, or if `join` is set. Otherwise the
         * receiver answers its Ping with an Ack that has no recipient, and ignores the rest.
         * See "Cluster ids" in SPEC.md.
         */
        class Packet {

            /**
             * Constructs a new Packet.
             * @param [properties] Properties to set
             */
            constructor(properties?: dnd.v1.Packet.$Properties);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];

            /** The name of the cluster. A receiver drops the packets of other clusters. */
            cluster: string;

            /** The member id of the sender: 32 lowercase hexadecimal digits. */
            sender: string;

            /**
             * The sender's current incarnation, from which the receiver can tell that its record of the
             * sender is out of date.
             */
            incarnation: number;

            /**
             * The digest of the sender's whole member list (see SyncRequest), or 0 if not provided. A
             * receiver whose own digest keeps differing sends a SyncRequest.
             */
            membershipDigest: number;

            /** Asks the receiver to reply with a MemberUpdate about itself. */
            requestState: boolean;

            /** The updates answer a SyncRequest but are incomplete, so the receiver should send another. */
            hasMore: boolean;

            /** A direct probe. */
            ping: (dnd.v1.Ping|null);

            /** The response to a Ping or a PingRequest. */
            ack: (dnd.v1.Ack|null);

            /** A request for an indirect probe. */
            pingRequest: (dnd.v1.PingRequest|null);

            /** The response to a PingRequest whose target did not answer. */
            nack: (dnd.v1.Nack|null);

            /** A request to reconcile the member lists. */
            syncRequest: (dnd.v1.SyncRequest|null);

            /**
             * Piggybacked membership changes. If the sender considers the receiver anything but alive, its
             * record of the receiver is included, so that the receiver can refute it.
             */
            updates: dnd.v1.MemberUpdate[];

            /** The member id of the intended receiver, or empty if the sender does not know it. */
            recipient: string;

            /** The destination address is one of the sender's seeds. */
            join: boolean;

            /**
             * The id of the sender's cluster: 16 lowercase hexadecimal digits. A tool, or a member that does
             * not forward updates, may leave it empty.
             */
            clusterId: string;

            /** Accompanies `join`, and asks the seed to join the sender's cluster instead. */
            invitation: (dnd.v1.Invitation|null);

            /**
             * Set only by a node that is waiting for a cluster id: its advertised host:port. Such a packet is
             * never accepted.
             */
            waitingAddress: string;

            /**
             * The sender's MemberUpdate.ephemeral, for receivers that have no update about it. dnd nodes with
             * and without a data directory refuse to share a cluster.
             */
            ephemeral: boolean;
        }

        namespace Packet {

            /** Properties of a Packet. */
            interface $Properties {

                /** The name of the cluster. A receiver drops the packets of other clusters. */
                cluster?: string;

                /** The member id of the sender: 32 lowercase hexadecimal digits. */
                sender?: string;

                /**
                 * The sender's current incarnation, from which the receiver can tell that its record of the
                 * sender is out of date.
                 */
                incarnation?: number;

                /**
                 * The digest of the sender's whole member list (see SyncRequest), or 0 if not provided. A
                 * receiver whose own digest keeps differing sends a SyncRequest.
                 */
                membershipDigest?: number;

                /** Asks the receiver to reply with a MemberUpdate about itself. */
                requestState?: boolean;

                /** The updates answer a SyncRequest but are incomplete, so the receiver should send another. */
                hasMore?: boolean;

                /** A direct probe. */
                ping?: (dnd.v1.Ping.$Properties|null);

                /** The response to a Ping or a PingRequest. */
                ack?: (dnd.v1.Ack.$Properties|null);

                /** A request for an indirect probe. */
                pingRequest?: (dnd.v1.PingRequest.$Properties|null);

                /** The response to a PingRequest whose target did not answer. */
                nack?: (dnd.v1.Nack.$Properties|null);

                /** A request to reconcile the member lists. */
                syncRequest?: (dnd.v1.SyncRequest.$Properties|null);

                /**
                 * Piggybacked membership changes. If the sender considers the receiver anything but alive, its
                 * record of the receiver is included, so that the receiver can refute it.
                 */
                updates?: dnd.v1.MemberUpdate.$Properties[];

                /** The member id of the intended receiver, or empty if the sender does not know it. */
                recipient?: string;

                /** The destination address is one of the sender's seeds. */
                join?: boolean;

                /**
                 * The id of the sender's cluster: 16 lowercase hexadecimal digits. A tool, or a member that does
                 * not forward updates, may leave it empty.
                 */
                clusterId?: string;

                /** Accompanies `join`, and asks the seed to join the sender's cluster instead. */
                invitation?: (dnd.v1.Invitation.$Properties|null);

                /**
                 * Set only by a node that is waiting for a cluster id: its advertised host:port. Such a packet is
                 * never accepted.
                 */
                waitingAddress?: string;

                /**
                 * The sender's MemberUpdate.ephemeral, for receivers that have no update about it. dnd nodes with
                 * and without a data directory refuse to share a cluster.
                 */
                ephemeral?: boolean;

                /** Unknown fields preserved while decoding when enabled */
                $unknowns?: Uint8Array[];
            }

            /** Shape of a Packet. */
            type $Shape = dnd.v1.Packet.$Properties;
        }

        /**
         * Properties of an Invitation.
         * @deprecated Use dnd.v1.Invitation.$Properties instead.
         */
        interface IInvitation extends dnd.v1.Invitation.$Properties {
        }

        /** What a seed needs to know in order to decide whether it belongs in the sender's cluster. */
        class Invitation {

            /**
             * Constructs a new Invitation.
             * @param [properties] Properties to set
             */
            constructor(properties?: dnd.v1.Invitation.$Properties);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];

            /** A member of the sender's cluster has answered at this seed address before. */
            wasMember: boolean;

            /** How long the sender's process has been running. */
            runningForMs: number;
        }

        namespace Invitation {

            /** Properties of an Invitation. */
            interface $Properties {

                /** A member of the sender's cluster has answered at this seed address before. */
                wasMember?: boolean;

                /** How long the sender's process has been running. */
                runningForMs?: number;

                /** Unknown fields preserved while decoding when enabled */
                $unknowns?: Uint8Array[];
            }

            /** Shape of an Invitation. */
            type $Shape = dnd.v1.Invitation.$Properties;
        }

        /**
         * Properties of a Ping.
         * @deprecated Use dnd.v1.Ping.$Properties instead.
         */
        interface IPing extends dnd.v1.Ping.$Properties {
        }

        /** A probe. The node at the destination address responds with an Ack, whatever its id is. */
        class Ping {

            /**
             * Constructs a new Ping.
             * @param [properties] Properties to set
             */
            constructor(properties?: dnd.v1.Ping.$Properties);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];

            /** Chosen by the sender to match the Ack to this probe. */
            sequence: number;
        }

        namespace Ping {

            /** Properties of a Ping. */
            interface $Properties {

                /** Chosen by the sender to match the Ack to this probe. */
                sequence?: number;

                /** Unknown fields preserved while decoding when enabled */
                $unknowns?: Uint8Array[];
            }

            /** Shape of a Ping. */
            type $Shape = dnd.v1.Ping.$Properties;
        }

        /**
         * Properties of an Ack.
         * @deprecated Use dnd.v1.Ack.$Properties instead.
         */
        interface IAck extends dnd.v1.Ack.$Properties {
        }

        /** Confirms that the target of a probe is reachable. */
        class Ack {

            /**
             * Constructs a new Ack.
             * @param [properties] Properties to set
             */
            constructor(properties?: dnd.v1.Ack.$Properties);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];

            /** The sequence number of the Ping or PingRequest. */
            sequence: number;

            /** The sender's wall clock, which `dnd doctor` compares with its own. It is 0 in a relayed Ack. */
            timeMs: number;

            /** Set only when relaying the result of a PingRequest: the id of the member that answered. */
            targetId: string;
        }

        namespace Ack {

            /** Properties of an Ack. */
            interface $Properties {

                /** The sequence number of the Ping or PingRequest. */
                sequence?: number;

                /** The sender's wall clock, which `dnd doctor` compares with its own. It is 0 in a relayed Ack. */
                timeMs?: number;

                /** Set only when relaying the result of a PingRequest: the id of the member that answered. */
                targetId?: string;

                /** Unknown fields preserved while decoding when enabled */
                $unknowns?: Uint8Array[];
            }

            /** Shape of an Ack. */
            type $Shape = dnd.v1.Ack.$Properties;
        }

        /**
         * Properties of a PingRequest.
         * @deprecated Use dnd.v1.PingRequest.$Properties instead.
         */
        interface IPingRequest extends dnd.v1.PingRequest.$Properties {
        }

        /**
         * Asks the receiver to probe a third member (SWIM's ping-req). The receiver responds with an Ack
         * that has `target_id`, or with a Nack.
         */
        class PingRequest {

            /**
             * Constructs a new PingRequest.
             * @param [properties] Properties to set
             */
            constructor(properties?: dnd.v1.PingRequest.$Properties);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];

            /** Chosen by the sender to match the Ack or Nack to this request. */
            sequence: number;

            /** The host:port to probe. */
            address: string;

            /** How long the receiver should wait for the target. The receiver may apply a lower limit. */
            timeoutMs: number;
        }

        namespace PingRequest {

            /** Properties of a PingRequest. */
            interface $Properties {

                /** Chosen by the sender to match the Ack or Nack to this request. */
                sequence?: number;

                /** The host:port to probe. */
                address?: string;

                /** How long the receiver should wait for the target. The receiver may apply a lower limit. */
                timeoutMs?: number;

                /** Unknown fields preserved while decoding when enabled */
                $unknowns?: Uint8Array[];
            }

            /** Shape of a PingRequest. */
            type $Shape = dnd.v1.PingRequest.$Properties;
        }

        /**
         * Properties of a Nack.
         * @deprecated Use dnd.v1.Nack.$Properties instead.
         */
        interface INack extends dnd.v1.Nack.$Properties {
        }

        /**
         * Reports that the target of a PingRequest did not answer in time. Receiving it shows the requester
         * that its own network works (Lifeguard).
         */
        class Nack {

            /**
             * Constructs a new Nack.
             * @param [properties] Properties to set
             */
            constructor(properties?: dnd.v1.Nack.$Properties);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];

            /** The sequence number of the PingRequest. */
            sequence: number;
        }

        namespace Nack {

            /** Properties of a Nack. */
            interface $Properties {

                /** The sequence number of the PingRequest. */
                sequence?: number;

                /** Unknown fields preserved while decoding when enabled */
                $unknowns?: Uint8Array[];
            }

            /** Shape of a Nack. */
            type $Shape = dnd.v1.Nack.$Properties;
        }

        /**
         * Properties of a SyncRequest.
         * @deprecated Use dnd.v1.SyncRequest.$Properties instead.
         */
        interface ISyncRequest extends dnd.v1.SyncRequest.$Properties {
        }

        /**
         * Anti-entropy for the member list. The sender divides the members into groups and sends a digest
         * of each. The receiver responds with a MemberUpdate for every member of each group that differs,
         * in as many as 16 packets.
         *
         * A member's group is the first 8 hexadecimal digits of its id, modulo the number of groups. A
         * member's digest is the first 8 hexadecimal digits of the SHA-256 of
         * "<id> <generation> <incarnation> <state>", with the numbers in decimal and SUSPECT counted as
         * ALIVE. It is 0 for an ephemeral member that is LEFT or FORGOTTEN.
         * The digest of a group, or of the whole list, is the sum of its members' digests modulo 2^32.
         */
        class SyncRequest {

            /**
             * Constructs a new SyncRequest.
             * @param [properties] Properties to set
             */
            constructor(properties?: dnd.v1.SyncRequest.$Properties);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];

            /** One little-endian 32-bit digest for each of 1 to 256 groups. */
            digests: Uint8Array;
        }

        namespace SyncRequest {

            /** Properties of a SyncRequest. */
            interface $Properties {

                /** One little-endian 32-bit digest for each of 1 to 256 groups. */
                digests?: Uint8Array;

                /** Unknown fields preserved while decoding when enabled */
                $unknowns?: Uint8Array[];
            }

            /** Shape of a SyncRequest. */
            type $Shape = dnd.v1.SyncRequest.$Properties;
        }

        /** The state of a member. The numbers are in order of precedence; see MemberUpdate. */
        enum MemberState {

            /** Not a valid state. A receiver ignores the update. */
            MEMBER_STATE_UNSPECIFIED = 0,

            /** The member responds to probes. */
            MEMBER_STATE_ALIVE = 1,

            /** The member failed a probe, and will be declared dead unless it refutes the suspicion. */
            MEMBER_STATE_SUSPECT = 2,

            /** The member did not refute a suspicion in time. It is still a member and may return. */
            MEMBER_STATE_DEAD = 3,

            /** The member shut down gracefully and is expected to return. */
            MEMBER_STATE_STOPPED = 4,

            /** The member removed itself from the cluster. */
            MEMBER_STATE_LEFT = 5,

            /** Another member removed the member from the cluster. */
            MEMBER_STATE_FORGOTTEN = 6
        }

        /**
         * Properties of a MemberUpdate.
         * @deprecated Use dnd.v1.MemberUpdate.$Properties instead.
         */
        interface IMemberUpdate extends dnd.v1.MemberUpdate.$Properties {
        }

        /**
         * The complete record of one member. Of two updates about the same member, the winner is:
         *
         * 1. the one with the greater generation, then
         * 2. the one that is LEFT or FORGOTTEN, then
         * 3. the one with the greater incarnation, then
         * 4. the one with the greater state.
         *
         * Only the member itself increases its generation or, until it is removed, its incarnation. That
         * is how it refutes an update.
         */
        class MemberUpdate {

            /**
             * Constructs a new MemberUpdate.
             * @param [properties] Properties to set
             */
            constructor(properties?: dnd.v1.MemberUpdate.$Properties);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];

            /** The member id: 32 lowercase hexadecimal digits. */
            id: string;

            /** Starts at 0, and increases each time the member rejoins after being LEFT or FORGOTTEN. */
            generation: number;

            /**
             * Starts at `started_at_us`, and increases whenever the member changes or defends its record. It
             * must be less than 2^53 - 1. When a member becomes LEFT or FORGOTTEN, it is raised above that of
             * every known tombstone, because the tombstone with the lowest one is evicted first.
             */
            incarnation: number;

            /**
             * When the member's process started, in microseconds since the Unix epoch, but later than the
             * incarnations of its previous process whatever the clock says. It distinguishes two processes
             * that use the same id.
             */
            startedAtUs: number;

            /** The state of the member. */
            state: dnd.v1.MemberState;

            /**
             * The host:port for gossip (UDP) and RPCs (TCP), at most 200 characters. An IPv6 address is
             * written as [::1]:5000. It may be empty only if the member is LEFT or FORGOTTEN.
             */
            address: string;

            /** A human-readable name, at most 64 bytes. */
            name: string;

            /** Application-defined JSON, at most 512 bytes. */
            metadata: string;

            /** The member has no persistent storage, so it leaves the cluster when it stops. */
            ephemeral: boolean;

            /** The member responds to gossip, but its application is unresponsive. */
            stalled: boolean;

            /**
             * For a SUSPECT member, the ids of up to 4 members whose probes failed. Each independent
             * confirmation shortens the suspicion timeout (Lifeguard).
             */
            suspectedBy: string[];
        }

        namespace MemberUpdate {

            /** Properties of a MemberUpdate. */
            interface $Properties {

                /** The member id: 32 lowercase hexadecimal digits. */
                id?: string;

                /** Starts at 0, and increases each time the member rejoins after being LEFT or FORGOTTEN. */
                generation?: number;

                /**
                 * Starts at `started_at_us`, and increases whenever the member changes or defends its record. It
                 * must be less than 2^53 - 1. When a member becomes LEFT or FORGOTTEN, it is raised above that of
                 * every known tombstone, because the tombstone with the lowest one is evicted first.
                 */
                incarnation?: number;

                /**
                 * When the member's process started, in microseconds since the Unix epoch, but later than the
                 * incarnations of its previous process whatever the clock says. It distinguishes two processes
                 * that use the same id.
                 */
                startedAtUs?: number;

                /** The state of the member. */
                state?: dnd.v1.MemberState;

                /**
                 * The host:port for gossip (UDP) and RPCs (TCP), at most 200 characters. An IPv6 address is
                 * written as [::1]:5000. It may be empty only if the member is LEFT or FORGOTTEN.
                 */
                address?: string;

                /** A human-readable name, at most 64 bytes. */
                name?: string;

                /** Application-defined JSON, at most 512 bytes. */
                metadata?: string;

                /** The member has no persistent storage, so it leaves the cluster when it stops. */
                ephemeral?: boolean;

                /** The member responds to gossip, but its application is unresponsive. */
                stalled?: boolean;

                /**
                 * For a SUSPECT member, the ids of up to 4 members whose probes failed. Each independent
                 * confirmation shortens the suspicion timeout (Lifeguard).
                 */
                suspectedBy?: string[];

                /** Unknown fields preserved while decoding when enabled */
                $unknowns?: Uint8Array[];
            }

            /** Shape of a MemberUpdate. */
            type $Shape = dnd.v1.MemberUpdate.$Properties;
        }

        /**
         * Properties of a RpcError.
         * @deprecated Use dnd.v1.RpcError.$Properties instead.
         */
        interface IRpcError extends dnd.v1.RpcError.$Properties {
        }

        /** The body of every error response, on either transport. */
        class RpcError {

            /**
             * Constructs a new RpcError.
             * @param [properties] Properties to set
             */
            constructor(properties?: dnd.v1.RpcError.$Properties);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];

            /** A stable identifier such as "wrong-node". SPEC.md lists the codes. */
            code: string;

            /**
             * A description for people. Programs must not parse it. It names no key and no path, because
             * the caller may pass it on to every client that had a part in the request.
             */
            message: string;

            /** The name of the responding node's cluster. */
            cluster: string;

            /** The member id of the responding node. */
            nodeId: string;
        }

        namespace RpcError {

            /** Properties of a RpcError. */
            interface $Properties {

                /** A stable identifier such as "wrong-node". SPEC.md lists the codes. */
                code?: string;

                /**
                 * A description for people. Programs must not parse it. It names no key and no path, because
                 * the caller may pass it on to every client that had a part in the request.
                 */
                message?: string;

                /** The name of the responding node's cluster. */
                cluster?: string;

                /** The member id of the responding node. */
                nodeId?: string;

                /** Unknown fields preserved while decoding when enabled */
                $unknowns?: Uint8Array[];
            }

            /** Shape of a RpcError. */
            type $Shape = dnd.v1.RpcError.$Properties;
        }

        /**
         * Properties of a ReplicaStatus.
         * @deprecated Use dnd.v1.ReplicaStatus.$Properties instead.
         */
        interface IReplicaStatus extends dnd.v1.ReplicaStatus.$Properties {
        }

        /**
         * The state of the responding replica after it has handled a request. It tells the coordinator
         * whether the response counts towards a quorum.
         */
        class ReplicaStatus {

            /**
             * Constructs a new ReplicaStatus.
             * @param [properties] Properties to set
             */
            constructor(properties?: dnd.v1.ReplicaStatus.$Properties);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];

            /** A partition set: the partitions for which the replica is in sync. */
            inSyncPartitions: Uint8Array;

            /**
             * The digest of the replica's routing table; see "Digests" in SPEC.md. If the caller's digest
             * differs, the caller may have missed a replica, and calls SyncRoutingTable before it relies on
             * the response.
             */
            routingDigest: number;

            /**
             * The full hour after which the replica's last pass began, in Unix milliseconds, or 0. If the purge
             * horizon has reached it, its entries must not be used; see "Purge horizon" in SPEC.md.
             */
            repairedAt: (number|null);
        }

        namespace ReplicaStatus {

            /** Properties of a ReplicaStatus. */
            interface $Properties {

                /** A partition set: the partitions for which the replica is in sync. */
                inSyncPartitions?: Uint8Array;

                /**
                 * The digest of the replica's routing table; see "Digests" in SPEC.md. If the caller's digest
                 * differs, the caller may have missed a replica, and calls SyncRoutingTable before it relies on
                 * the response.
                 */
                routingDigest?: number;

                /**
                 * The full hour after which the replica's last pass began, in Unix milliseconds, or 0. If the purge
                 * horizon has reached it, its entries must not be used; see "Purge horizon" in SPEC.md.
                 */
                repairedAt?: (number|null);

                /** Unknown fields preserved while decoding when enabled */
                $unknowns?: Uint8Array[];
            }

            /** Shape of a ReplicaStatus. */
            type $Shape = dnd.v1.ReplicaStatus.$Properties;
        }

        /**
         * Properties of a RoutingTable.
         * @deprecated Use dnd.v1.RoutingTable.$Properties instead.
         */
        interface IRoutingTable extends dnd.v1.RoutingTable.$Properties {
        }

        /**
         * Records which members accept writes for which partitions. Tables merge registration by
         * registration, so all nodes converge on the same table in whatever order they exchange it.
         */
        class RoutingTable {

            /**
             * Constructs a new RoutingTable.
             * @param [properties] Properties to set
             */
            constructor(properties?: dnd.v1.RoutingTable.$Properties);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];

            /**
             * At most one registration for each member. An empty registration clears an older one. A node
             * keeps only the latest 256 of them, and ignores those of members that it has no registration
             * for.
             */
            registrations: dnd.v1.Registration[];

            /** The number of replicas of each key. 0 means that every member is a replica. */
            replicationFactor: number;

            /**
             * The version of `replication_factor`, in the format of Entry.version; the greater one wins.
             * Empty if the replication factor has not been decided yet.
             */
            replicationFactorVersion: string;

            /** Which tombstones no member needs any more. */
            horizon: (dnd.v1.PurgeHorizon|null);
        }

        namespace RoutingTable {

            /** Properties of a RoutingTable. */
            interface $Properties {

                /**
                 * At most one registration for each member. An empty registration clears an older one. A node
                 * keeps only the latest 256 of them, and ignores those of members that it has no registration
                 * for.
                 */
                registrations?: dnd.v1.Registration.$Properties[];

                /** The number of replicas of each key. 0 means that every member is a replica. */
                replicationFactor?: number;

                /**
                 * The version of `replication_factor`, in the format of Entry.version; the greater one wins.
                 * Empty if the replication factor has not been decided yet.
                 */
                replicationFactorVersion?: string;

                /** Which tombstones no member needs any more. */
                horizon?: (dnd.v1.PurgeHorizon.$Properties|null);

                /** Unknown fields preserved while decoding when enabled */
                $unknowns?: Uint8Array[];
            }

            /** Shape of a RoutingTable. */
            type $Shape = dnd.v1.RoutingTable.$Properties;
        }

        /**
         * Properties of a PurgeHorizon.
         * @deprecated Use dnd.v1.PurgeHorizon.$Properties instead.
         */
        interface IPurgeHorizon extends dnd.v1.PurgeHorizon.$Properties {
        }

        /** See "Purge horizon" in SPEC.md. */
        class PurgeHorizon {

            /**
             * Constructs a new PurgeHorizon.
             * @param [properties] Properties to set
             */
            constructor(properties?: dnd.v1.PurgeHorizon.$Properties);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];

            /** A full hour in Unix milliseconds, or 0 if there is no horizon yet. The later one wins. */
            timeMs: number;

            /** At most 256, and one for each member. */
            holds: dnd.v1.HorizonHold[];

            /** How often a horizon in the future has been withdrawn. The time of the higher generation wins. */
            generation: number;
        }

        namespace PurgeHorizon {

            /** Properties of a PurgeHorizon. */
            interface $Properties {

                /** A full hour in Unix milliseconds, or 0 if there is no horizon yet. The later one wins. */
                timeMs?: number;

                /** At most 256, and one for each member. */
                holds?: dnd.v1.HorizonHold.$Properties[];

                /** How often a horizon in the future has been withdrawn. The time of the higher generation wins. */
                generation?: number;

                /** Unknown fields preserved while decoding when enabled */
                $unknowns?: Uint8Array[];
            }

            /** Shape of a PurgeHorizon. */
            type $Shape = dnd.v1.PurgeHorizon.$Properties;
        }

        /**
         * Properties of a HorizonHold.
         * @deprecated Use dnd.v1.HorizonHold.$Properties instead.
         */
        interface IHorizonHold extends dnd.v1.HorizonHold.$Properties {
        }

        /** Keeps the purge horizon from passing a member that was removed automatically, and may return. */
        class HorizonHold {

            /**
             * Constructs a new HorizonHold.
             * @param [properties] Properties to set
             */
            constructor(properties?: dnd.v1.HorizonHold.$Properties);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];

            /** The id of the member. */
            memberId: string;

            /** Its name, for messages. */
            name: string;

            /** When it was removed, in Unix milliseconds. Of two holds of a member, the later one wins. */
            sinceMs: number;

            /** Whether the hold has ended. Of two holds with the same time, the released one wins. */
            isReleased: boolean;
        }

        namespace HorizonHold {

            /** Properties of a HorizonHold. */
            interface $Properties {

                /** The id of the member. */
                memberId?: string;

                /** Its name, for messages. */
                name?: string;

                /** When it was removed, in Unix milliseconds. Of two holds of a member, the later one wins. */
                sinceMs?: number;

                /** Whether the hold has ended. Of two holds with the same time, the released one wins. */
                isReleased?: boolean;

                /** Unknown fields preserved while decoding when enabled */
                $unknowns?: Uint8Array[];
            }

            /** Shape of a HorizonHold. */
            type $Shape = dnd.v1.HorizonHold.$Properties;
        }

        /**
         * Properties of a Registration.
         * @deprecated Use dnd.v1.Registration.$Properties instead.
         */
        interface IRegistration extends dnd.v1.Registration.$Properties {
        }

        /** The partitions for which one member accepts writes. */
        class Registration {

            /**
             * Constructs a new Registration.
             * @param [properties] Properties to set
             */
            constructor(properties?: dnd.v1.Registration.$Properties);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];

            /** The id of the member. */
            memberId: string;

            /**
             * Starts at 1 and increases with every change. The registration with the greater revision wins,
             * or, if the revisions are equal, the one whose partition set is bytewise smaller.
             */
            revision: number;

            /** A partition set. */
            partitions: Uint8Array;
        }

        namespace Registration {

            /** Properties of a Registration. */
            interface $Properties {

                /** The id of the member. */
                memberId?: string;

                /**
                 * Starts at 1 and increases with every change. The registration with the greater revision wins,
                 * or, if the revisions are equal, the one whose partition set is bytewise smaller.
                 */
                revision?: number;

                /** A partition set. */
                partitions?: Uint8Array;

                /** Unknown fields preserved while decoding when enabled */
                $unknowns?: Uint8Array[];
            }

            /** Shape of a Registration. */
            type $Shape = dnd.v1.Registration.$Properties;
        }

        /**
         * Properties of a SyncRoutingTableRequest.
         * @deprecated Use dnd.v1.SyncRoutingTableRequest.$Properties instead.
         */
        interface ISyncRoutingTableRequest extends dnd.v1.SyncRoutingTableRequest.$Properties {
        }

        /** The request of PeerService.SyncRoutingTable. */
        class SyncRoutingTableRequest {

            /**
             * Constructs a new SyncRoutingTableRequest.
             * @param [properties] Properties to set
             */
            constructor(properties?: dnd.v1.SyncRoutingTableRequest.$Properties);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];

            /** The caller's table. */
            table: (dnd.v1.RoutingTable|null);
        }

        namespace SyncRoutingTableRequest {

            /** Properties of a SyncRoutingTableRequest. */
            interface $Properties {

                /** The caller's table. */
                table?: (dnd.v1.RoutingTable.$Properties|null);

                /** Unknown fields preserved while decoding when enabled */
                $unknowns?: Uint8Array[];
            }

            /** Shape of a SyncRoutingTableRequest. */
            type $Shape = dnd.v1.SyncRoutingTableRequest.$Properties;
        }

        /**
         * Properties of a SyncRoutingTableResponse.
         * @deprecated Use dnd.v1.SyncRoutingTableResponse.$Properties instead.
         */
        interface ISyncRoutingTableResponse extends dnd.v1.SyncRoutingTableResponse.$Properties {
        }

        /** The response of PeerService.SyncRoutingTable. */
        class SyncRoutingTableResponse {

            /**
             * Constructs a new SyncRoutingTableResponse.
             * @param [properties] Properties to set
             */
            constructor(properties?: dnd.v1.SyncRoutingTableResponse.$Properties);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];

            /** The receiver's table after the merge. */
            table: (dnd.v1.RoutingTable|null);
        }

        namespace SyncRoutingTableResponse {

            /** Properties of a SyncRoutingTableResponse. */
            interface $Properties {

                /** The receiver's table after the merge. */
                table?: (dnd.v1.RoutingTable.$Properties|null);

                /** Unknown fields preserved while decoding when enabled */
                $unknowns?: Uint8Array[];
            }

            /** Shape of a SyncRoutingTableResponse. */
            type $Shape = dnd.v1.SyncRoutingTableResponse.$Properties;
        }

        /**
         * Properties of a ReplicateRequest.
         * @deprecated Use dnd.v1.ReplicateRequest.$Properties instead.
         */
        interface IReplicateRequest extends dnd.v1.ReplicateRequest.$Properties {
        }

        /** The request of PeerService.Replicate. */
        class ReplicateRequest {

            /**
             * Constructs a new ReplicateRequest.
             * @param [properties] Properties to set
             */
            constructor(properties?: dnd.v1.ReplicateRequest.$Properties);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];

            /** The entries that clients have written. */
            update: (dnd.v1.Update|null);

            /** The digest of the sender's routing table. If the receiver's is the same, it need not forward. */
            routingDigest: (number|null);

            /** See "Priorities" in SPEC.md. Default: `client`. */
            priority: (string|null);

            /** The caller's ReplicaStatus.repaired_at. A tool, which has no store, leaves it out. */
            repairedAt: (number|null);

            /**
             * For each entry, a time in milliseconds since the Unix epoch, or 0 for none. The receiver refuses
             * an entry if it has voted in its partition since that time.
             */
            deadlines: number[];

            /** The positions, from 0, of the marked entries that replace their own unmarked copies. */
            demotedEntries: number[];
        }

        namespace ReplicateRequest {

            /** Properties of a ReplicateRequest. */
            interface $Properties {

                /** The entries that clients have written. */
                update?: (dnd.v1.Update.$Properties|null);

                /** The digest of the sender's routing table. If the receiver's is the same, it need not forward. */
                routingDigest?: (number|null);

                /** See "Priorities" in SPEC.md. Default: `client`. */
                priority?: (string|null);

                /** The caller's ReplicaStatus.repaired_at. A tool, which has no store, leaves it out. */
                repairedAt?: (number|null);

                /**
                 * For each entry, a time in milliseconds since the Unix epoch, or 0 for none. The receiver refuses
                 * an entry if it has voted in its partition since that time.
                 */
                deadlines?: number[];

                /** The positions, from 0, of the marked entries that replace their own unmarked copies. */
                demotedEntries?: number[];

                /** Unknown fields preserved while decoding when enabled */
                $unknowns?: Uint8Array[];
            }

            /** Shape of a ReplicateRequest. */
            type $Shape = dnd.v1.ReplicateRequest.$Properties;
        }

        /**
         * Properties of a ReplicateResponse.
         * @deprecated Use dnd.v1.ReplicateResponse.$Properties instead.
         */
        interface IReplicateResponse extends dnd.v1.ReplicateResponse.$Properties {
        }

        /** The response of PeerService.Replicate. */
        class ReplicateResponse {

            /**
             * Constructs a new ReplicateResponse.
             * @param [properties] Properties to set
             */
            constructor(properties?: dnd.v1.ReplicateResponse.$Properties);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];

            /** The state of the receiver. */
            status: (dnd.v1.ReplicaStatus|null);

            /**
             * The partitions that the receiver is giving away. It has not stored the entries that belong to
             * them, so the response does not acknowledge those entries.
             */
            drainingPartitions: number[];

            /** The positions in the request, from 0, of the entries that the receiver's disk has refused. */
            refusedEntries: number[];

            /** The fraction of the time that the receiver gives to long work, from 0.1 to 1. */
            backgroundShare: number;

            /** Those of `refused_entries` whose keys the receiver cannot read. The others found its disk full. */
            unreadableEntries: number[];

            /** The keys that are pending once the entries are stored. */
            pending: dnd.v1.KeyLock[];

            /** The positions of the entries that the receiver has not stored because of their deadlines. */
            lateEntries: number[];

            /** With `late_entries`: the receiver's time, in milliseconds since the Unix epoch. */
            timeMs: (number|null);
        }

        namespace ReplicateResponse {

            /** Properties of a ReplicateResponse. */
            interface $Properties {

                /** The state of the receiver. */
                status?: (dnd.v1.ReplicaStatus.$Properties|null);

                /**
                 * The partitions that the receiver is giving away. It has not stored the entries that belong to
                 * them, so the response does not acknowledge those entries.
                 */
                drainingPartitions?: number[];

                /** The positions in the request, from 0, of the entries that the receiver's disk has refused. */
                refusedEntries?: number[];

                /** The fraction of the time that the receiver gives to long work, from 0.1 to 1. */
                backgroundShare?: number;

                /** Those of `refused_entries` whose keys the receiver cannot read. The others found its disk full. */
                unreadableEntries?: number[];

                /** The keys that are pending once the entries are stored. */
                pending?: dnd.v1.KeyLock.$Properties[];

                /** The positions of the entries that the receiver has not stored because of their deadlines. */
                lateEntries?: number[];

                /** With `late_entries`: the receiver's time, in milliseconds since the Unix epoch. */
                timeMs?: (number|null);

                /** Unknown fields preserved while decoding when enabled */
                $unknowns?: Uint8Array[];
            }

            /** Shape of a ReplicateResponse. */
            type $Shape = dnd.v1.ReplicateResponse.$Properties;
        }

        /**
         * Properties of a RepairRequest.
         * @deprecated Use dnd.v1.RepairRequest.$Properties instead.
         */
        interface IRepairRequest extends dnd.v1.RepairRequest.$Properties {
        }

        /** The request of PeerService.Repair. */
        class RepairRequest {

            /**
             * Constructs a new RepairRequest.
             * @param [properties] Properties to set
             */
            constructor(properties?: dnd.v1.RepairRequest.$Properties);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];

            /** The entries that the receiver may be missing. */
            update: (dnd.v1.Update|null);

            /** See "Priorities" in SPEC.md. Default: `paced`. */
            priority: (string|null);

            /** The caller's ReplicaStatus.repaired_at. A tool, which has no store, leaves it out. */
            repairedAt: (number|null);
        }

        namespace RepairRequest {

            /** Properties of a RepairRequest. */
            interface $Properties {

                /** The entries that the receiver may be missing. */
                update?: (dnd.v1.Update.$Properties|null);

                /** See "Priorities" in SPEC.md. Default: `paced`. */
                priority?: (string|null);

                /** The caller's ReplicaStatus.repaired_at. A tool, which has no store, leaves it out. */
                repairedAt?: (number|null);

                /** Unknown fields preserved while decoding when enabled */
                $unknowns?: Uint8Array[];
            }

            /** Shape of a RepairRequest. */
            type $Shape = dnd.v1.RepairRequest.$Properties;
        }

        /**
         * Properties of a RepairResponse.
         * @deprecated Use dnd.v1.RepairResponse.$Properties instead.
         */
        interface IRepairResponse extends dnd.v1.RepairResponse.$Properties {
        }

        /** The response of PeerService.Repair. */
        class RepairResponse {

            /**
             * Constructs a new RepairResponse.
             * @param [properties] Properties to set
             */
            constructor(properties?: dnd.v1.RepairResponse.$Properties);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];

            /** The state of the receiver. */
            status: (dnd.v1.ReplicaStatus|null);

            /** How many of the entries changed the receiver's store. */
            storedCount: number;
        }

        namespace RepairResponse {

            /** Properties of a RepairResponse. */
            interface $Properties {

                /** The state of the receiver. */
                status?: (dnd.v1.ReplicaStatus.$Properties|null);

                /** How many of the entries changed the receiver's store. */
                storedCount?: number;

                /** Unknown fields preserved while decoding when enabled */
                $unknowns?: Uint8Array[];
            }

            /** Shape of a RepairResponse. */
            type $Shape = dnd.v1.RepairResponse.$Properties;
        }

        /**
         * Properties of an OfferRequest.
         * @deprecated Use dnd.v1.OfferRequest.$Properties instead.
         */
        interface IOfferRequest extends dnd.v1.OfferRequest.$Properties {
        }

        /** The request of PeerService.Offer. */
        class OfferRequest {

            /**
             * Constructs a new OfferRequest.
             * @param [properties] Properties to set
             */
            constructor(properties?: dnd.v1.OfferRequest.$Properties);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];

            /** The entries that the caller is about to send. */
            versions: dnd.v1.KeyVersion[];

            /** The wanted keys of an earlier offer, whose values are still on their way. */
            renewedKeys: string[];
        }

        namespace OfferRequest {

            /** Properties of an OfferRequest. */
            interface $Properties {

                /** The entries that the caller is about to send. */
                versions?: dnd.v1.KeyVersion.$Properties[];

                /** The wanted keys of an earlier offer, whose values are still on their way. */
                renewedKeys?: string[];

                /** Unknown fields preserved while decoding when enabled */
                $unknowns?: Uint8Array[];
            }

            /** Shape of an OfferRequest. */
            type $Shape = dnd.v1.OfferRequest.$Properties;
        }

        /**
         * Properties of an OfferResponse.
         * @deprecated Use dnd.v1.OfferResponse.$Properties instead.
         */
        interface IOfferResponse extends dnd.v1.OfferResponse.$Properties {
        }

        /** The response of PeerService.Offer. An entry in neither list is claimed by another sender. */
        class OfferResponse {

            /**
             * Constructs a new OfferResponse.
             * @param [properties] Properties to set
             */
            constructor(properties?: dnd.v1.OfferResponse.$Properties);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];

            /** The positions in `versions`, from 0, of which the receiver has that version or a later one. */
            stored: number[];

            /** The positions of the entries that the caller has now claimed, and should send. */
            wanted: number[];

            /** The state of the receiver. */
            status: (dnd.v1.ReplicaStatus|null);
        }

        namespace OfferResponse {

            /** Properties of an OfferResponse. */
            interface $Properties {

                /** The positions in `versions`, from 0, of which the receiver has that version or a later one. */
                stored?: number[];

                /** The positions of the entries that the caller has now claimed, and should send. */
                wanted?: number[];

                /** The state of the receiver. */
                status?: (dnd.v1.ReplicaStatus.$Properties|null);

                /** Unknown fields preserved while decoding when enabled */
                $unknowns?: Uint8Array[];
            }

            /** Shape of an OfferResponse. */
            type $Shape = dnd.v1.OfferResponse.$Properties;
        }

        /**
         * Properties of a ReadRequest.
         * @deprecated Use dnd.v1.ReadRequest.$Properties instead.
         */
        interface IReadRequest extends dnd.v1.ReadRequest.$Properties {
        }

        /** The request of PeerService.Read. */
        class ReadRequest {

            /**
             * Constructs a new ReadRequest.
             * @param [properties] Properties to set
             */
            constructor(properties?: dnd.v1.ReadRequest.$Properties);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];

            /** The keys to read. An empty list is a valid way to check that a node is reachable. */
            keys: string[];

            /** Unused. */
            requireCaughtUp: boolean;

            /** Further keys, of which only the headers are wanted. */
            headerKeys: string[];

            /** Lists the keys that cannot be read in `unreadable_keys`. Otherwise such a key fails the RPC. */
            allowUnreadable: (boolean|null);

            /** See "Priorities" in SPEC.md. Default: `client`. */
            priority: (string|null);

            /**
             * The partitions that have no in-sync replica, and whose survivors the caller is merging. Only for
             * these does a damaged receiver return entries with a value from before the purge horizon.
             */
            salvagedPartitions: number[];

            /**
             * Further keys, each with the version that the caller has, or an empty one. The response has the
             * entry of such a key if its value is newer and small, and otherwise its header.
             */
            lookups: dnd.v1.KeyVersion[];

            /** Answers `keys` with headers that include the content type, instead of entries. */
            omitValues: (boolean|null);
        }

        namespace ReadRequest {

            /** Properties of a ReadRequest. */
            interface $Properties {

                /** The keys to read. An empty list is a valid way to check that a node is reachable. */
                keys?: string[];

                /** Unused. */
                requireCaughtUp?: boolean;

                /** Further keys, of which only the headers are wanted. */
                headerKeys?: string[];

                /** Lists the keys that cannot be read in `unreadable_keys`. Otherwise such a key fails the RPC. */
                allowUnreadable?: (boolean|null);

                /** See "Priorities" in SPEC.md. Default: `client`. */
                priority?: (string|null);

                /**
                 * The partitions that have no in-sync replica, and whose survivors the caller is merging. Only for
                 * these does a damaged receiver return entries with a value from before the purge horizon.
                 */
                salvagedPartitions?: number[];

                /**
                 * Further keys, each with the version that the caller has, or an empty one. The response has the
                 * entry of such a key if its value is newer and small, and otherwise its header.
                 */
                lookups?: dnd.v1.KeyVersion.$Properties[];

                /** Answers `keys` with headers that include the content type, instead of entries. */
                omitValues?: (boolean|null);

                /** Unknown fields preserved while decoding when enabled */
                $unknowns?: Uint8Array[];
            }

            /** Shape of a ReadRequest. */
            type $Shape = dnd.v1.ReadRequest.$Properties;
        }

        /**
         * Properties of a ReadResponse.
         * @deprecated Use dnd.v1.ReadResponse.$Properties instead.
         */
        interface IReadResponse extends dnd.v1.ReadResponse.$Properties {
        }

        /** The response of PeerService.Read. */
        class ReadResponse {

            /**
             * Constructs a new ReadResponse.
             * @param [properties] Properties to set
             */
            constructor(properties?: dnd.v1.ReadResponse.$Properties);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];

            /**
             * The entries that the receiver has, including tombstones. Every requested key is in at least one
             * of this response's lists. If one is in none, the caller must treat the RPC as failed.
             */
            entries: dnd.v1.Entry[];

            /** The keys that did not fit into this response. Request them again. */
            remainingKeys: string[];

            /** The state of the receiver. A partition is included only if it was in sync for the whole read. */
            status: (dnd.v1.ReplicaStatus|null);

            /** The headers that the receiver has. Those of `header_keys` and `lookups` always fit. */
            headers: dnd.v1.EntryHeader[];

            /** The keys that the receiver has failed to read, and may have. See `allow_unreadable`. */
            unreadableKeys: string[];

            /**
             * The keys of which the receiver has no record that it may pass on. That proves a key absent only
             * if its partition is in `status.in_sync_partitions`.
             */
            absentKeys: string[];

            /** The keys that are pending once their records have been read. */
            pending: dnd.v1.KeyLock[];
        }

        namespace ReadResponse {

            /** Properties of a ReadResponse. */
            interface $Properties {

                /**
                 * The entries that the receiver has, including tombstones. Every requested key is in at least one
                 * of this response's lists. If one is in none, the caller must treat the RPC as failed.
                 */
                entries?: dnd.v1.Entry.$Properties[];

                /** The keys that did not fit into this response. Request them again. */
                remainingKeys?: string[];

                /** The state of the receiver. A partition is included only if it was in sync for the whole read. */
                status?: (dnd.v1.ReplicaStatus.$Properties|null);

                /** The headers that the receiver has. Those of `header_keys` and `lookups` always fit. */
                headers?: dnd.v1.EntryHeader.$Properties[];

                /** The keys that the receiver has failed to read, and may have. See `allow_unreadable`. */
                unreadableKeys?: string[];

                /**
                 * The keys of which the receiver has no record that it may pass on. That proves a key absent only
                 * if its partition is in `status.in_sync_partitions`.
                 */
                absentKeys?: string[];

                /** The keys that are pending once their records have been read. */
                pending?: dnd.v1.KeyLock.$Properties[];

                /** Unknown fields preserved while decoding when enabled */
                $unknowns?: Uint8Array[];
            }

            /** Shape of a ReadResponse. */
            type $Shape = dnd.v1.ReadResponse.$Properties;
        }

        /**
         * Properties of a CopyRequest.
         * @deprecated Use dnd.v1.CopyRequest.$Properties instead.
         */
        interface ICopyRequest extends dnd.v1.CopyRequest.$Properties {
        }

        /** The request of PeerService.Copy. */
        class CopyRequest {

            /**
             * Constructs a new CopyRequest.
             * @param [properties] Properties to set
             */
            constructor(properties?: dnd.v1.CopyRequest.$Properties);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];

            /** A bitmap of the wanted partitions. */
            partitions: Uint8Array;

            /** The `next_cursor` of the previous page, which may have come from another node. */
            after: (string|null);
        }

        namespace CopyRequest {

            /** Properties of a CopyRequest. */
            interface $Properties {

                /** A bitmap of the wanted partitions. */
                partitions?: Uint8Array;

                /** The `next_cursor` of the previous page, which may have come from another node. */
                after?: (string|null);

                /** Unknown fields preserved while decoding when enabled */
                $unknowns?: Uint8Array[];
            }

            /** Shape of a CopyRequest. */
            type $Shape = dnd.v1.CopyRequest.$Properties;
        }

        /**
         * Properties of a CopyResponse.
         * @deprecated Use dnd.v1.CopyResponse.$Properties instead.
         */
        interface ICopyResponse extends dnd.v1.CopyResponse.$Properties {
        }

        /** The response of PeerService.Copy. */
        class CopyResponse {

            /**
             * Constructs a new CopyResponse.
             * @param [properties] Properties to set
             */
            constructor(properties?: dnd.v1.CopyResponse.$Properties);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];

            /** The entries that have a value, in key order, with the internal keys last. A page may be empty. */
            entries: dnd.v1.Entry[];

            /** The last key that this page covers. Absent on the last page. */
            nextCursor: (string|null);

            /** The state of the receiver. The page covers only the partitions that are in sync. */
            status: (dnd.v1.ReplicaStatus|null);
        }

        namespace CopyResponse {

            /** Properties of a CopyResponse. */
            interface $Properties {

                /** The entries that have a value, in key order, with the internal keys last. A page may be empty. */
                entries?: dnd.v1.Entry.$Properties[];

                /** The last key that this page covers. Absent on the last page. */
                nextCursor?: (string|null);

                /** The state of the receiver. The page covers only the partitions that are in sync. */
                status?: (dnd.v1.ReplicaStatus.$Properties|null);

                /** Unknown fields preserved while decoding when enabled */
                $unknowns?: Uint8Array[];
            }

            /** Shape of a CopyResponse. */
            type $Shape = dnd.v1.CopyResponse.$Properties;
        }

        /**
         * Properties of a ListRecordsRequest.
         * @deprecated Use dnd.v1.ListRecordsRequest.$Properties instead.
         */
        interface IListRecordsRequest extends dnd.v1.ListRecordsRequest.$Properties {
        }

        /** The request of PeerService.ListRecords. */
        class ListRecordsRequest {

            /**
             * Constructs a new ListRecordsRequest.
             * @param [properties] Properties to set
             */
            constructor(properties?: dnd.v1.ListRecordsRequest.$Properties);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];

            /** The `next_cursor` of the previous page, which may have come from another node. */
            after: (string|null);

            /** Leaves out the records that have a tombstone, and whose proposal is older than this time. */
            since: number;
        }

        namespace ListRecordsRequest {

            /** Properties of a ListRecordsRequest. */
            interface $Properties {

                /** The `next_cursor` of the previous page, which may have come from another node. */
                after?: (string|null);

                /** Leaves out the records that have a tombstone, and whose proposal is older than this time. */
                since?: number;

                /** Unknown fields preserved while decoding when enabled */
                $unknowns?: Uint8Array[];
            }

            /** Shape of a ListRecordsRequest. */
            type $Shape = dnd.v1.ListRecordsRequest.$Properties;
        }

        /**
         * Properties of a ListRecordsResponse.
         * @deprecated Use dnd.v1.ListRecordsResponse.$Properties instead.
         */
        interface IListRecordsResponse extends dnd.v1.ListRecordsResponse.$Properties {
        }

        /** The response of PeerService.ListRecords. */
        class ListRecordsResponse {

            /**
             * Constructs a new ListRecordsResponse.
             * @param [properties] Properties to set
             */
            constructor(properties?: dnd.v1.ListRecordsResponse.$Properties);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];

            /** The keys of the records, in order. A page may be empty. */
            records: string[];

            /** The last record that this page covers. Absent on the last page. */
            nextCursor: (string|null);

            /** The receiver has had no lock after this time. 0 if it has never had one. */
            locksUntil: number;

            /** The state of the receiver. The page covers only the partitions that are in sync. */
            status: (dnd.v1.ReplicaStatus|null);
        }

        namespace ListRecordsResponse {

            /** Properties of a ListRecordsResponse. */
            interface $Properties {

                /** The keys of the records, in order. A page may be empty. */
                records?: string[];

                /** The last record that this page covers. Absent on the last page. */
                nextCursor?: (string|null);

                /** The receiver has had no lock after this time. 0 if it has never had one. */
                locksUntil?: number;

                /** The state of the receiver. The page covers only the partitions that are in sync. */
                status?: (dnd.v1.ReplicaStatus.$Properties|null);

                /** Unknown fields preserved while decoding when enabled */
                $unknowns?: Uint8Array[];
            }

            /** Shape of a ListRecordsResponse. */
            type $Shape = dnd.v1.ListRecordsResponse.$Properties;
        }

        /**
         * Properties of an OpenSnapshotRequest.
         * @deprecated Use dnd.v1.OpenSnapshotRequest.$Properties instead.
         */
        interface IOpenSnapshotRequest extends dnd.v1.OpenSnapshotRequest.$Properties {
        }

        /** The request of PeerService.OpenSnapshot. */
        class OpenSnapshotRequest {

            /**
             * Constructs a new OpenSnapshotRequest.
             * @param [properties] Properties to set
             */
            constructor(properties?: dnd.v1.OpenSnapshotRequest.$Properties);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];

            /** A unique name, which the caller chooses. A repeated request gets the same snapshot. */
            id: string;
        }

        namespace OpenSnapshotRequest {

            /** Properties of an OpenSnapshotRequest. */
            interface $Properties {

                /** A unique name, which the caller chooses. A repeated request gets the same snapshot. */
                id?: string;

                /** Unknown fields preserved while decoding when enabled */
                $unknowns?: Uint8Array[];
            }

            /** Shape of an OpenSnapshotRequest. */
            type $Shape = dnd.v1.OpenSnapshotRequest.$Properties;
        }

        /**
         * Properties of an OpenSnapshotResponse.
         * @deprecated Use dnd.v1.OpenSnapshotResponse.$Properties instead.
         */
        interface IOpenSnapshotResponse extends dnd.v1.OpenSnapshotResponse.$Properties {
        }

        /** The response of PeerService.OpenSnapshot. */
        class OpenSnapshotResponse {

            /**
             * Constructs a new OpenSnapshotResponse.
             * @param [properties] Properties to set
             */
            constructor(properties?: dnd.v1.OpenSnapshotResponse.$Properties);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];

            /** The total size of the files. */
            totalBytes: number;

            /** The state of the receiver. The snapshot covers only the partitions that are in sync. */
            status: (dnd.v1.ReplicaStatus|null);
        }

        namespace OpenSnapshotResponse {

            /** Properties of an OpenSnapshotResponse. */
            interface $Properties {

                /** The total size of the files. */
                totalBytes?: number;

                /** The state of the receiver. The snapshot covers only the partitions that are in sync. */
                status?: (dnd.v1.ReplicaStatus.$Properties|null);

                /** Unknown fields preserved while decoding when enabled */
                $unknowns?: Uint8Array[];
            }

            /** Shape of an OpenSnapshotResponse. */
            type $Shape = dnd.v1.OpenSnapshotResponse.$Properties;
        }

        /**
         * Properties of a ReadSnapshotRequest.
         * @deprecated Use dnd.v1.ReadSnapshotRequest.$Properties instead.
         */
        interface IReadSnapshotRequest extends dnd.v1.ReadSnapshotRequest.$Properties {
        }

        /** The request of PeerService.ReadSnapshot. */
        class ReadSnapshotRequest {

            /**
             * Constructs a new ReadSnapshotRequest.
             * @param [properties] Properties to set
             */
            constructor(properties?: dnd.v1.ReadSnapshotRequest.$Properties);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];

            /** The id of an open snapshot. */
            id: string;

            /** The number of the file, from 0. It must be that of the previous request, or the next one. */
            file: number;

            /** The position in the file. */
            offset: number;

            /** How much to return, up to 4 MiB. */
            maxBytes: number;
        }

        namespace ReadSnapshotRequest {

            /** Properties of a ReadSnapshotRequest. */
            interface $Properties {

                /** The id of an open snapshot. */
                id?: string;

                /** The number of the file, from 0. It must be that of the previous request, or the next one. */
                file?: number;

                /** The position in the file. */
                offset?: number;

                /** How much to return, up to 4 MiB. */
                maxBytes?: number;

                /** Unknown fields preserved while decoding when enabled */
                $unknowns?: Uint8Array[];
            }

            /** Shape of a ReadSnapshotRequest. */
            type $Shape = dnd.v1.ReadSnapshotRequest.$Properties;
        }

        /**
         * Properties of a ReadSnapshotResponse.
         * @deprecated Use dnd.v1.ReadSnapshotResponse.$Properties instead.
         */
        interface IReadSnapshotResponse extends dnd.v1.ReadSnapshotResponse.$Properties {
        }

        /** The response of PeerService.ReadSnapshot. */
        class ReadSnapshotResponse {

            /**
             * Constructs a new ReadSnapshotResponse.
             * @param [properties] Properties to set
             */
            constructor(properties?: dnd.v1.ReadSnapshotResponse.$Properties);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];

            /** The name of the file. Absent if the snapshot has no further file. */
            name: (string|null);

            /** The size of the whole file. */
            fileBytes: number;

            /** The requested part. */
            content: Uint8Array;
        }

        namespace ReadSnapshotResponse {

            /** Properties of a ReadSnapshotResponse. */
            interface $Properties {

                /** The name of the file. Absent if the snapshot has no further file. */
                name?: (string|null);

                /** The size of the whole file. */
                fileBytes?: number;

                /** The requested part. */
                content?: Uint8Array;

                /** Unknown fields preserved while decoding when enabled */
                $unknowns?: Uint8Array[];
            }

            /** Shape of a ReadSnapshotResponse. */
            type $Shape = dnd.v1.ReadSnapshotResponse.$Properties;
        }

        /**
         * Properties of a CloseSnapshotRequest.
         * @deprecated Use dnd.v1.CloseSnapshotRequest.$Properties instead.
         */
        interface ICloseSnapshotRequest extends dnd.v1.CloseSnapshotRequest.$Properties {
        }

        /** The request of PeerService.CloseSnapshot. */
        class CloseSnapshotRequest {

            /**
             * Constructs a new CloseSnapshotRequest.
             * @param [properties] Properties to set
             */
            constructor(properties?: dnd.v1.CloseSnapshotRequest.$Properties);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];

            /** The id of the snapshot. */
            id: string;
        }

        namespace CloseSnapshotRequest {

            /** Properties of a CloseSnapshotRequest. */
            interface $Properties {

                /** The id of the snapshot. */
                id?: string;

                /** Unknown fields preserved while decoding when enabled */
                $unknowns?: Uint8Array[];
            }

            /** Shape of a CloseSnapshotRequest. */
            type $Shape = dnd.v1.CloseSnapshotRequest.$Properties;
        }

        /**
         * Properties of a CloseSnapshotResponse.
         * @deprecated Use dnd.v1.CloseSnapshotResponse.$Properties instead.
         */
        interface ICloseSnapshotResponse extends dnd.v1.CloseSnapshotResponse.$Properties {
        }

        /** The response of PeerService.CloseSnapshot. */
        class CloseSnapshotResponse {

            /**
             * Constructs a new CloseSnapshotResponse.
             * @param [properties] Properties to set
             */
            constructor(properties?: dnd.v1.CloseSnapshotResponse.$Properties);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];
        }

        namespace CloseSnapshotResponse {

            /** Properties of a CloseSnapshotResponse. */
            interface $Properties {

                /** Unknown fields preserved while decoding when enabled */
                $unknowns?: Uint8Array[];
            }

            /** Shape of a CloseSnapshotResponse. */
            type $Shape = dnd.v1.CloseSnapshotResponse.$Properties;
        }

        /**
         * Properties of a ListRequest.
         * @deprecated Use dnd.v1.ListRequest.$Properties instead.
         */
        interface IListRequest extends dnd.v1.ListRequest.$Properties {
        }

        /** The request of PeerService.List. */
        class ListRequest {

            /**
             * Constructs a new ListRequest.
             * @param [properties] Properties to set
             */
            constructor(properties?: dnd.v1.ListRequest.$Properties);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];

            /** Selects keys that start with this prefix. */
            prefix: string;

            /** Selects keys that follow this one in the order of the list. Empty for the first page. */
            after: string;

            /**
             * The maximum number of entries, at least 1. The receiver returns at most 1,000, and fewer if the
             * values are large.
             */
            limit: number;

            /** A partition set. Selects keys in these partitions. */
            partitions: Uint8Array;

            /** Whether to return the values. */
            includeValues: boolean;

            /** Selects keys up to and including this one, in the order of the list. */
            upTo: (string|null);

            /** Unused. */
            allowLagging: (boolean|null);

            /** See "Priorities" in SPEC.md. Default: `client`. */
            priority: (string|null);

            /** The approximate size limit of the page. A single entry may exceed it. Default: 4 MiB. */
            maxBytes: (number|null);

            /** Lists the greatest key first. */
            reverse: (boolean|null);

            /**
             * Keys that are equal up to and including the first delimiter after the prefix have a *common
             * prefix*. The receiver may list only the first key of each, and without its value.
             */
            delimiter: (string|null);
        }

        namespace ListRequest {

            /** Properties of a ListRequest. */
            interface $Properties {

                /** Selects keys that start with this prefix. */
                prefix?: string;

                /** Selects keys that follow this one in the order of the list. Empty for the first page. */
                after?: string;

                /**
                 * The maximum number of entries, at least 1. The receiver returns at most 1,000, and fewer if the
                 * values are large.
                 */
                limit?: number;

                /** A partition set. Selects keys in these partitions. */
                partitions?: Uint8Array;

                /** Whether to return the values. */
                includeValues?: boolean;

                /** Selects keys up to and including this one, in the order of the list. */
                upTo?: (string|null);

                /** Unused. */
                allowLagging?: (boolean|null);

                /** See "Priorities" in SPEC.md. Default: `client`. */
                priority?: (string|null);

                /** The approximate size limit of the page. A single entry may exceed it. Default: 4 MiB. */
                maxBytes?: (number|null);

                /** Lists the greatest key first. */
                reverse?: (boolean|null);

                /**
                 * Keys that are equal up to and including the first delimiter after the prefix have a *common
                 * prefix*. The receiver may list only the first key of each, and without its value.
                 */
                delimiter?: (string|null);

                /** Unknown fields preserved while decoding when enabled */
                $unknowns?: Uint8Array[];
            }

            /** Shape of a ListRequest. */
            type $Shape = dnd.v1.ListRequest.$Properties;
        }

        /**
         * Properties of a ListResponse.
         * @deprecated Use dnd.v1.ListResponse.$Properties instead.
         */
        interface IListResponse extends dnd.v1.ListResponse.$Properties {
        }

        /** The response of PeerService.List. */
        class ListResponse {

            /**
             * Constructs a new ListResponse.
             * @param [properties] Properties to set
             */
            constructor(properties?: dnd.v1.ListResponse.$Properties);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];

            /** Live entries in key order. */
            entries: dnd.v1.ListedEntry[];

            /** The `after` of the next page. Absent on the last page. */
            nextCursor: (string|null);

            /**
             * Here `in_sync_partitions` is the subset of the requested partitions that this page covers. The
             * caller must ask other replicas for the rest.
             */
            status: (dnd.v1.ReplicaStatus|null);
        }

        namespace ListResponse {

            /** Properties of a ListResponse. */
            interface $Properties {

                /** Live entries in key order. */
                entries?: dnd.v1.ListedEntry.$Properties[];

                /** The `after` of the next page. Absent on the last page. */
                nextCursor?: (string|null);

                /**
                 * Here `in_sync_partitions` is the subset of the requested partitions that this page covers. The
                 * caller must ask other replicas for the rest.
                 */
                status?: (dnd.v1.ReplicaStatus.$Properties|null);

                /** Unknown fields preserved while decoding when enabled */
                $unknowns?: Uint8Array[];
            }

            /** Shape of a ListResponse. */
            type $Shape = dnd.v1.ListResponse.$Properties;
        }

        /**
         * Properties of a ListedEntry.
         * @deprecated Use dnd.v1.ListedEntry.$Properties instead.
         */
        interface IListedEntry extends dnd.v1.ListedEntry.$Properties {
        }

        /** A key that has a value, as a list shows it. */
        class ListedEntry {

            /**
             * Constructs a new ListedEntry.
             * @param [properties] Properties to set
             */
            constructor(properties?: dnd.v1.ListedEntry.$Properties);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];

            /** See Entry.key. */
            key: string;

            /** See Entry.version. */
            version: string;

            /** See Entry.content_type. */
            contentType: (string|null);

            /** The value, if `include_values` was set. */
            value: (Uint8Array|null);

            /** See Entry.expires_at. */
            expiresAt: (number|null);

            /** The size of the value in bytes. */
            size: number;
        }

        namespace ListedEntry {

            /** Properties of a ListedEntry. */
            interface $Properties {

                /** See Entry.key. */
                key?: string;

                /** See Entry.version. */
                version?: string;

                /** See Entry.content_type. */
                contentType?: (string|null);

                /** The value, if `include_values` was set. */
                value?: (Uint8Array|null);

                /** See Entry.expires_at. */
                expiresAt?: (number|null);

                /** The size of the value in bytes. */
                size?: number;

                /** Unknown fields preserved while decoding when enabled */
                $unknowns?: Uint8Array[];
            }

            /** Shape of a ListedEntry. */
            type $Shape = dnd.v1.ListedEntry.$Properties;
        }

        /**
         * Properties of a ScanRequest.
         * @deprecated Use dnd.v1.ScanRequest.$Properties instead.
         */
        interface IScanRequest extends dnd.v1.ScanRequest.$Properties {
        }

        /** The request of PeerService.Scan. */
        class ScanRequest {

            /**
             * Constructs a new ScanRequest.
             * @param [properties] Properties to set
             */
            constructor(properties?: dnd.v1.ScanRequest.$Properties);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];

            /** Selects keys that start with this prefix. */
            prefix: string;

            /** Selects keys at this position or a greater one. It must be less than 2^48. */
            position: number;

            /** The maximum number of keys, from 1 to 1,000. Only keys that share a position can exceed it. */
            count: number;

            /** Unused. */
            requireCaughtUp: boolean;

            /** The receiver may leave out the keys that do not contain this text. */
            substring: (string|null);

            /** See "Priorities" in SPEC.md. Default: `client`. */
            priority: (string|null);
        }

        namespace ScanRequest {

            /** Properties of a ScanRequest. */
            interface $Properties {

                /** Selects keys that start with this prefix. */
                prefix?: string;

                /** Selects keys at this position or a greater one. It must be less than 2^48. */
                position?: number;

                /** The maximum number of keys, from 1 to 1,000. Only keys that share a position can exceed it. */
                count?: number;

                /** Unused. */
                requireCaughtUp?: boolean;

                /** The receiver may leave out the keys that do not contain this text. */
                substring?: (string|null);

                /** See "Priorities" in SPEC.md. Default: `client`. */
                priority?: (string|null);

                /** Unknown fields preserved while decoding when enabled */
                $unknowns?: Uint8Array[];
            }

            /** Shape of a ScanRequest. */
            type $Shape = dnd.v1.ScanRequest.$Properties;
        }

        /**
         * Properties of a ScanResponse.
         * @deprecated Use dnd.v1.ScanResponse.$Properties instead.
         */
        interface IScanResponse extends dnd.v1.ScanResponse.$Properties {
        }

        /** The response of PeerService.Scan. */
        class ScanResponse {

            /**
             * Constructs a new ScanResponse.
             * @param [properties] Properties to set
             */
            constructor(properties?: dnd.v1.ScanResponse.$Properties);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];

            /** The selected keys that have a live value and a position less than `end`. */
            keys: string[];

            /** Greater than the requested position. It is 2^48 if no more keys follow. */
            end: number;

            /** The page is complete only for `in_sync_partitions`, which were in sync for the whole scan. */
            status: (dnd.v1.ReplicaStatus|null);
        }

        namespace ScanResponse {

            /** Properties of a ScanResponse. */
            interface $Properties {

                /** The selected keys that have a live value and a position less than `end`. */
                keys?: string[];

                /** Greater than the requested position. It is 2^48 if no more keys follow. */
                end?: number;

                /** The page is complete only for `in_sync_partitions`, which were in sync for the whole scan. */
                status?: (dnd.v1.ReplicaStatus.$Properties|null);

                /** Unknown fields preserved while decoding when enabled */
                $unknowns?: Uint8Array[];
            }

            /** Shape of a ScanResponse. */
            type $Shape = dnd.v1.ScanResponse.$Properties;
        }

        /**
         * Properties of a CountRequest.
         * @deprecated Use dnd.v1.CountRequest.$Properties instead.
         */
        interface ICountRequest extends dnd.v1.CountRequest.$Properties {
        }

        /** The request of PeerService.Count. */
        class CountRequest {

            /**
             * Constructs a new CountRequest.
             * @param [properties] Properties to set
             */
            constructor(properties?: dnd.v1.CountRequest.$Properties);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];

            /** Selects keys that start with this prefix. Internal keys are never selected. */
            prefix: string;

            /** At most 1,024 buckets, in ascending order. */
            buckets: number[];

            /** Continues after this key, which must be in the first of the buckets. */
            after: (string|null);

            /** Keys that are not selected. */
            excludedKeys: string[];

            /** See "Priorities" in SPEC.md. Default: `paced`. */
            priority: (string|null);
        }

        namespace CountRequest {

            /** Properties of a CountRequest. */
            interface $Properties {

                /** Selects keys that start with this prefix. Internal keys are never selected. */
                prefix?: string;

                /** At most 1,024 buckets, in ascending order. */
                buckets?: number[];

                /** Continues after this key, which must be in the first of the buckets. */
                after?: (string|null);

                /** Keys that are not selected. */
                excludedKeys?: string[];

                /** See "Priorities" in SPEC.md. Default: `paced`. */
                priority?: (string|null);

                /** Unknown fields preserved while decoding when enabled */
                $unknowns?: Uint8Array[];
            }

            /** Shape of a CountRequest. */
            type $Shape = dnd.v1.CountRequest.$Properties;
        }

        /**
         * Properties of a CountResponse.
         * @deprecated Use dnd.v1.CountResponse.$Properties instead.
         */
        interface ICountResponse extends dnd.v1.CountResponse.$Properties {
        }

        /** The response of PeerService.Count. */
        class CountResponse {

            /**
             * Constructs a new CountResponse.
             * @param [properties] Properties to set
             */
            constructor(properties?: dnd.v1.CountResponse.$Properties);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];

            /** The number of selected keys on this page that have a live value. */
            keyCount: number;

            /** How many of those have an expiry time. */
            expiringCount: number;

            /**
             * The last key that the receiver has examined, which may be in a bucket between the requested
             * ones. Absent on the last page.
             */
            nextCursor: (string|null);

            /** The page is complete only for `in_sync_partitions`, which were in sync for the whole count. */
            status: (dnd.v1.ReplicaStatus|null);

            /** A partition set: the partitions for which the receiver is lagging. */
            laggingPartitions: (Uint8Array|null);
        }

        namespace CountResponse {

            /** Properties of a CountResponse. */
            interface $Properties {

                /** The number of selected keys on this page that have a live value. */
                keyCount?: number;

                /** How many of those have an expiry time. */
                expiringCount?: number;

                /**
                 * The last key that the receiver has examined, which may be in a bucket between the requested
                 * ones. Absent on the last page.
                 */
                nextCursor?: (string|null);

                /** The page is complete only for `in_sync_partitions`, which were in sync for the whole count. */
                status?: (dnd.v1.ReplicaStatus.$Properties|null);

                /** A partition set: the partitions for which the receiver is lagging. */
                laggingPartitions?: (Uint8Array|null);

                /** Unknown fields preserved while decoding when enabled */
                $unknowns?: Uint8Array[];
            }

            /** Shape of a CountResponse. */
            type $Shape = dnd.v1.CountResponse.$Properties;
        }

        /**
         * Properties of a PollChangesRequest.
         * @deprecated Use dnd.v1.PollChangesRequest.$Properties instead.
         */
        interface IPollChangesRequest extends dnd.v1.PollChangesRequest.$Properties {
        }

        /** The request of PeerService.PollChanges. */
        class PollChangesRequest {

            /**
             * Constructs a new PollChangesRequest.
             * @param [properties] Properties to set
             */
            constructor(properties?: dnd.v1.PollChangesRequest.$Properties);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];

            /**
             * The `epoch` of the previous response. If it is absent or not the receiver's current epoch, the
             * receiver ignores `after_sequence` and responds at once; see `subscribed_ms`.
             */
            epoch: (string|null);

            /** The `sequence` of the previous response. */
            afterSequence: number;

            /**
             * How long the caller has been subscribed to the cluster's changes. When the epoch does not
             * match, a receiver that started within this time responds from its first change, and any other
             * receiver responds with only its current position.
             */
            subscribedMs: number;
        }

        namespace PollChangesRequest {

            /** Properties of a PollChangesRequest. */
            interface $Properties {

                /**
                 * The `epoch` of the previous response. If it is absent or not the receiver's current epoch, the
                 * receiver ignores `after_sequence` and responds at once; see `subscribed_ms`.
                 */
                epoch?: (string|null);

                /** The `sequence` of the previous response. */
                afterSequence?: number;

                /**
                 * How long the caller has been subscribed to the cluster's changes. When the epoch does not
                 * match, a receiver that started within this time responds from its first change, and any other
                 * receiver responds with only its current position.
                 */
                subscribedMs?: number;

                /** Unknown fields preserved while decoding when enabled */
                $unknowns?: Uint8Array[];
            }

            /** Shape of a PollChangesRequest. */
            type $Shape = dnd.v1.PollChangesRequest.$Properties;
        }

        /**
         * Properties of a PollChangesResponse.
         * @deprecated Use dnd.v1.PollChangesResponse.$Properties instead.
         */
        interface IPollChangesResponse extends dnd.v1.PollChangesResponse.$Properties {
        }

        /** The response of PeerService.PollChanges. */
        class PollChangesResponse {

            /**
             * Constructs a new PollChangesResponse.
             * @param [properties] Properties to set
             */
            constructor(properties?: dnd.v1.PollChangesResponse.$Properties);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];

            /**
             * An opaque id that changes when the receiver restarts. Sequence numbers start at 1 in each
             * epoch.
             */
            epoch: string;

            /** The position of the caller after this response: the sequence number of the last change. */
            sequence: number;

            /**
             * The changes, oldest first. Several replicas report the same change, so the caller deduplicates
             * them by key, version and type.
             */
            changes: dnd.v1.Change[];

            /** The receiver has already discarded some of the changes that the caller asked for. */
            hasGap: boolean;

            /** The partitions for which the receiver also reports repairs, as in ReplicaStatus. */
            inSyncPartitions: Uint8Array;

            /** The receiver's store was empty before the first of these changes. */
            startsEmpty: boolean;
        }

        namespace PollChangesResponse {

            /** Properties of a PollChangesResponse. */
            interface $Properties {

                /**
                 * An opaque id that changes when the receiver restarts. Sequence numbers start at 1 in each
                 * epoch.
                 */
                epoch?: string;

                /** The position of the caller after this response: the sequence number of the last change. */
                sequence?: number;

                /**
                 * The changes, oldest first. Several replicas report the same change, so the caller deduplicates
                 * them by key, version and type.
                 */
                changes?: dnd.v1.Change.$Properties[];

                /** The receiver has already discarded some of the changes that the caller asked for. */
                hasGap?: boolean;

                /** The partitions for which the receiver also reports repairs, as in ReplicaStatus. */
                inSyncPartitions?: Uint8Array;

                /** The receiver's store was empty before the first of these changes. */
                startsEmpty?: boolean;

                /** Unknown fields preserved while decoding when enabled */
                $unknowns?: Uint8Array[];
            }

            /** Shape of a PollChangesResponse. */
            type $Shape = dnd.v1.PollChangesResponse.$Properties;
        }

        /** What happened to a key. */
        enum ChangeType {

            /** Not a valid type. */
            CHANGE_TYPE_UNSPECIFIED = 0,

            /** A value was written. */
            CHANGE_TYPE_PUT = 1,

            /** The key was deleted. */
            CHANGE_TYPE_DELETE = 2,

            /** The value expired. The change has the same version as the PUT that wrote the value. */
            CHANGE_TYPE_EXPIRE = 3
        }

        /**
         * Properties of a Change.
         * @deprecated Use dnd.v1.Change.$Properties instead.
         */
        interface IChange extends dnd.v1.Change.$Properties {
        }

        /** One event of the change feed. */
        class Change {

            /**
             * Constructs a new Change.
             * @param [properties] Properties to set
             */
            constructor(properties?: dnd.v1.Change.$Properties);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];

            /** The key that changed. */
            key: string;

            /** The version of the entry, as the receiver stores it. See Entry.version. */
            version: string;

            /** The media type of the value. Empty means application/json. */
            contentType: string;

            /** The size of the value in bytes. It is 0 unless the type is PUT. */
            size: number;

            /** When the value expires or expired. */
            expiresAt: (number|null);

            /** What happened to the key. */
            type: dnd.v1.ChangeType;

            /** The value of a PUT, if it has at most 1,024 bytes. Fetch a larger value with Read. */
            value: (Uint8Array|null);
        }

        namespace Change {

            /** Properties of a Change. */
            interface $Properties {

                /** The key that changed. */
                key?: string;

                /** The version of the entry, as the receiver stores it. See Entry.version. */
                version?: string;

                /** The media type of the value. Empty means application/json. */
                contentType?: string;

                /** The size of the value in bytes. It is 0 unless the type is PUT. */
                size?: number;

                /** When the value expires or expired. */
                expiresAt?: (number|null);

                /** What happened to the key. */
                type?: dnd.v1.ChangeType;

                /** The value of a PUT, if it has at most 1,024 bytes. Fetch a larger value with Read. */
                value?: (Uint8Array|null);

                /** Unknown fields preserved while decoding when enabled */
                $unknowns?: Uint8Array[];
            }

            /** Shape of a Change. */
            type $Shape = dnd.v1.Change.$Properties;
        }

        /**
         * Properties of a PaxosRequest.
         * @deprecated Use dnd.v1.PaxosRequest.$Properties instead.
         */
        interface IPaxosRequest extends dnd.v1.PaxosRequest.$Properties {
        }

        /** The request of PeerService.Paxos. */
        class PaxosRequest {

            /**
             * Constructs a new PaxosRequest.
             * @param [properties] Properties to set
             */
            constructor(properties?: dnd.v1.PaxosRequest.$Properties);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];

            /** The messages, which are independent of each other. */
            messages: dnd.v1.PaxosMessage[];

            /** The caller's ReplicaStatus.repaired_at. A tool, which has no store, leaves it out. */
            repairedAt: (number|null);
        }

        namespace PaxosRequest {

            /** Properties of a PaxosRequest. */
            interface $Properties {

                /** The messages, which are independent of each other. */
                messages?: dnd.v1.PaxosMessage.$Properties[];

                /** The caller's ReplicaStatus.repaired_at. A tool, which has no store, leaves it out. */
                repairedAt?: (number|null);

                /** Unknown fields preserved while decoding when enabled */
                $unknowns?: Uint8Array[];
            }

            /** Shape of a PaxosRequest. */
            type $Shape = dnd.v1.PaxosRequest.$Properties;
        }

        /**
         * Properties of a PaxosResponse.
         * @deprecated Use dnd.v1.PaxosResponse.$Properties instead.
         */
        interface IPaxosResponse extends dnd.v1.PaxosResponse.$Properties {
        }

        /** The response of PeerService.Paxos. */
        class PaxosResponse {

            /**
             * Constructs a new PaxosResponse.
             * @param [properties] Properties to set
             */
            constructor(properties?: dnd.v1.PaxosResponse.$Properties);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];

            /** One vote for each message, in the same order. */
            votes: dnd.v1.Vote[];

            /** A vote counts only if the receiver was in sync for its partition both before and after it. */
            status: (dnd.v1.ReplicaStatus|null);
        }

        namespace PaxosResponse {

            /** Properties of a PaxosResponse. */
            interface $Properties {

                /** One vote for each message, in the same order. */
                votes?: dnd.v1.Vote.$Properties[];

                /** A vote counts only if the receiver was in sync for its partition both before and after it. */
                status?: (dnd.v1.ReplicaStatus.$Properties|null);

                /** Unknown fields preserved while decoding when enabled */
                $unknowns?: Uint8Array[];
            }

            /** Shape of a PaxosResponse. */
            type $Shape = dnd.v1.PaxosResponse.$Properties;
        }

        /**
         * Properties of a PaxosMessage.
         * @deprecated Use dnd.v1.PaxosMessage.$Properties instead.
         */
        interface IPaxosMessage extends dnd.v1.PaxosMessage.$Properties {
        }

        /** A Prepare or an Accept. */
        class PaxosMessage {

            /**
             * Constructs a new PaxosMessage.
             * @param [properties] Properties to set
             */
            constructor(properties?: dnd.v1.PaxosMessage.$Properties);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];

            /** The key whose next state is being decided. */
            key: string;

            /** A unique stamp: a version of 19 digits. An unlock has the ballot of its lock twice. */
            ballot: string;

            /** Present in an Accept, and absent in a Prepare. */
            proposal: (dnd.v1.Proposal|null);

            /** For a Prepare: a version whose value the proposer has, and which the vote may therefore omit. */
            knownVersion: (string|null);
        }

        namespace PaxosMessage {

            /** Properties of a PaxosMessage. */
            interface $Properties {

                /** The key whose next state is being decided. */
                key?: string;

                /** A unique stamp: a version of 19 digits. An unlock has the ballot of its lock twice. */
                ballot?: string;

                /** Present in an Accept, and absent in a Prepare. */
                proposal?: (dnd.v1.Proposal.$Properties|null);

                /** For a Prepare: a version whose value the proposer has, and which the vote may therefore omit. */
                knownVersion?: (string|null);

                /** Unknown fields preserved while decoding when enabled */
                $unknowns?: Uint8Array[];
            }

            /** Shape of a PaxosMessage. */
            type $Shape = dnd.v1.PaxosMessage.$Properties;
        }

        /**
         * Properties of a Proposal.
         * @deprecated Use dnd.v1.Proposal.$Properties instead.
         */
        interface IProposal extends dnd.v1.Proposal.$Properties {
        }

        /** The proposed state of a key. */
        class Proposal {

            /**
             * Constructs a new Proposal.
             * @param [properties] Properties to set
             */
            constructor(properties?: dnd.v1.Proposal.$Properties);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];

            /** The entry or tombstone to commit. Its version contains the ballot. Absent in a lock or unlock. */
            entry: (dnd.v1.Entry|null);

            /** For each member, its latest recent attempt whose operations this state includes. */
            attempts: dnd.v1.Attempt[];

            /** Whether the state derives from an entry that a quorum has stored, and not from an absent key. */
            hasStoredBase: (boolean|null);

            /** An encoded Receipts message, which only proposers need to decode. */
            receipts: (Uint8Array|null);

            /** Makes this proposal the lock of a transaction. */
            lock: (dnd.v1.Lock|null);

            /** In an unlock: the version that a majority has of the key, if it has one. */
            unlockedVersion: (string|null);

            /** On the record of a transaction: an encoded Decision. Absent if the transaction is aborted. */
            decision: (Uint8Array|null);
        }

        namespace Proposal {

            /** Properties of a Proposal. */
            interface $Properties {

                /** The entry or tombstone to commit. Its version contains the ballot. Absent in a lock or unlock. */
                entry?: (dnd.v1.Entry.$Properties|null);

                /** For each member, its latest recent attempt whose operations this state includes. */
                attempts?: dnd.v1.Attempt.$Properties[];

                /** Whether the state derives from an entry that a quorum has stored, and not from an absent key. */
                hasStoredBase?: (boolean|null);

                /** An encoded Receipts message, which only proposers need to decode. */
                receipts?: (Uint8Array|null);

                /** Makes this proposal the lock of a transaction. */
                lock?: (dnd.v1.Lock.$Properties|null);

                /** In an unlock: the version that a majority has of the key, if it has one. */
                unlockedVersion?: (string|null);

                /** On the record of a transaction: an encoded Decision. Absent if the transaction is aborted. */
                decision?: (Uint8Array|null);

                /** Unknown fields preserved while decoding when enabled */
                $unknowns?: Uint8Array[];
            }

            /** Shape of a Proposal. */
            type $Shape = dnd.v1.Proposal.$Properties;
        }

        /**
         * Properties of a Lock.
         * @deprecated Use dnd.v1.Lock.$Properties instead.
         */
        interface ILock extends dnd.v1.Lock.$Properties {
        }

        /** A transaction's hold on one key. */
        class Lock {

            /**
             * Constructs a new Lock.
             * @param [properties] Properties to set
             */
            constructor(properties?: dnd.v1.Lock.$Properties);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];

            /** The key on which the transaction's outcome is decided. */
            record: string;

            /** The version that the key had before it was locked, or empty. */
            base: string;

            /** For how long after the record's ballot others should let the coordinator go on. */
            patienceMs: number;

            /** If set, that time applies only while this member confirms that it is running the transaction. */
            coordinatorId: (string|null);

            /** How long the coordinator may take for each confirmation. */
            silenceMs: (number|null);
        }

        namespace Lock {

            /** Properties of a Lock. */
            interface $Properties {

                /** The key on which the transaction's outcome is decided. */
                record?: string;

                /** The version that the key had before it was locked, or empty. */
                base?: string;

                /** For how long after the record's ballot others should let the coordinator go on. */
                patienceMs?: number;

                /** If set, that time applies only while this member confirms that it is running the transaction. */
                coordinatorId?: (string|null);

                /** How long the coordinator may take for each confirmation. */
                silenceMs?: (number|null);

                /** Unknown fields preserved while decoding when enabled */
                $unknowns?: Uint8Array[];
            }

            /** Shape of a Lock. */
            type $Shape = dnd.v1.Lock.$Properties;
        }

        /**
         * Properties of a ProbeTransactionRequest.
         * @deprecated Use dnd.v1.ProbeTransactionRequest.$Properties instead.
         */
        interface IProbeTransactionRequest extends dnd.v1.ProbeTransactionRequest.$Properties {
        }

        /** The request of PeerService.ProbeTransaction. */
        class ProbeTransactionRequest {

            /**
             * Constructs a new ProbeTransactionRequest.
             * @param [properties] Properties to set
             */
            constructor(properties?: dnd.v1.ProbeTransactionRequest.$Properties);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];

            /** The record that a lock names. */
            record: string;
        }

        namespace ProbeTransactionRequest {

            /** Properties of a ProbeTransactionRequest. */
            interface $Properties {

                /** The record that a lock names. */
                record?: string;

                /** Unknown fields preserved while decoding when enabled */
                $unknowns?: Uint8Array[];
            }

            /** Shape of a ProbeTransactionRequest. */
            type $Shape = dnd.v1.ProbeTransactionRequest.$Properties;
        }

        /**
         * Properties of a ProbeTransactionResponse.
         * @deprecated Use dnd.v1.ProbeTransactionResponse.$Properties instead.
         */
        interface IProbeTransactionResponse extends dnd.v1.ProbeTransactionResponse.$Properties {
        }

        /** The response of PeerService.ProbeTransaction. */
        class ProbeTransactionResponse {

            /**
             * Constructs a new ProbeTransactionResponse.
             * @param [properties] Properties to set
             */
            constructor(properties?: dnd.v1.ProbeTransactionResponse.$Properties);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];

            /** Whether the receiver is still working towards the record's tombstone. */
            isRunning: boolean;
        }

        namespace ProbeTransactionResponse {

            /** Properties of a ProbeTransactionResponse. */
            interface $Properties {

                /** Whether the receiver is still working towards the record's tombstone. */
                isRunning?: boolean;

                /** Unknown fields preserved while decoding when enabled */
                $unknowns?: Uint8Array[];
            }

            /** Shape of a ProbeTransactionResponse. */
            type $Shape = dnd.v1.ProbeTransactionResponse.$Properties;
        }

        /**
         * Properties of a KeyLock.
         * @deprecated Use dnd.v1.KeyLock.$Properties instead.
         */
        interface IKeyLock extends dnd.v1.KeyLock.$Properties {
        }

        /** A key that is pending: the replica has a lock on it, and an entry that is newer than the base. */
        class KeyLock {

            /**
             * Constructs a new KeyLock.
             * @param [properties] Properties to set
             */
            constructor(properties?: dnd.v1.KeyLock.$Properties);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];

            /** The key. */
            key: string;

            /** The lock, whose transaction the caller must settle before it responds. */
            lock: (dnd.v1.Lock|null);
        }

        namespace KeyLock {

            /** Properties of a KeyLock. */
            interface $Properties {

                /** The key. */
                key?: string;

                /** The lock, whose transaction the caller must settle before it responds. */
                lock?: (dnd.v1.Lock.$Properties|null);

                /** Unknown fields preserved while decoding when enabled */
                $unknowns?: Uint8Array[];
            }

            /** Shape of a KeyLock. */
            type $Shape = dnd.v1.KeyLock.$Properties;
        }

        /**
         * Properties of a Decision.
         * @deprecated Use dnd.v1.Decision.$Properties instead.
         */
        interface IDecision extends dnd.v1.Decision.$Properties {
        }

        /** What a transaction commits. */
        class Decision {

            /**
             * Constructs a new Decision.
             * @param [properties] Properties to set
             */
            constructor(properties?: dnd.v1.Decision.$Properties);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];

            /** The keys that get an entry or a receipt, or that have been read. */
            keys: dnd.v1.KeyDecision[];

            /** Present once the record has shrunk, and has only receipts: a time at which no pin applied. */
            shrunkAt: (number|null);
        }

        namespace Decision {

            /** Properties of a Decision. */
            interface $Properties {

                /** The keys that get an entry or a receipt, or that have been read. */
                keys?: dnd.v1.KeyDecision.$Properties[];

                /** Present once the record has shrunk, and has only receipts: a time at which no pin applied. */
                shrunkAt?: (number|null);

                /** Unknown fields preserved while decoding when enabled */
                $unknowns?: Uint8Array[];
            }

            /** Shape of a Decision. */
            type $Shape = dnd.v1.Decision.$Properties;
        }

        /**
         * Properties of a KeyDecision.
         * @deprecated Use dnd.v1.KeyDecision.$Properties instead.
         */
        interface IKeyDecision extends dnd.v1.KeyDecision.$Properties {
        }

        /** What a transaction commits to one key. */
        class KeyDecision {

            /**
             * Constructs a new KeyDecision.
             * @param [properties] Properties to set
             */
            constructor(properties?: dnd.v1.KeyDecision.$Properties);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];

            /** The key. */
            key: string;

            /** Its new entry or tombstone, if it has one. */
            entry: (dnd.v1.Entry|null);

            /** The receipts to add to those of its lock. */
            receipts: dnd.v1.Receipt[];

            /** Without an entry: the version that was read, if any. A restore keeps what has produced it. */
            readVersion: (string|null);
        }

        namespace KeyDecision {

            /** Properties of a KeyDecision. */
            interface $Properties {

                /** The key. */
                key?: string;

                /** Its new entry or tombstone, if it has one. */
                entry?: (dnd.v1.Entry.$Properties|null);

                /** The receipts to add to those of its lock. */
                receipts?: dnd.v1.Receipt.$Properties[];

                /** Without an entry: the version that was read, if any. A restore keeps what has produced it. */
                readVersion?: (string|null);

                /** Unknown fields preserved while decoding when enabled */
                $unknowns?: Uint8Array[];
            }

            /** Shape of a KeyDecision. */
            type $Shape = dnd.v1.KeyDecision.$Properties;
        }

        /**
         * Properties of a JournalPage.
         * @deprecated Use dnd.v1.JournalPage.$Properties instead.
         */
        interface IJournalPage extends dnd.v1.JournalPage.$Properties {
        }

        /** A part of the journal of a backup, which has the recent transactions of the whole cluster. */
        class JournalPage {

            /**
             * Constructs a new JournalPage.
             * @param [properties] Properties to set
             */
            constructor(properties?: dnd.v1.JournalPage.$Properties);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];

            /** Transactions that have been committed, without their receipts. */
            decisions: dnd.v1.Decision[];

            /** When the store was copied. */
            copiedAt: number;

            /** The journal may lack transactions that had ended by this time. */
            gapUntil: number;
        }

        namespace JournalPage {

            /** Properties of a JournalPage. */
            interface $Properties {

                /** Transactions that have been committed, without their receipts. */
                decisions?: dnd.v1.Decision.$Properties[];

                /** When the store was copied. */
                copiedAt?: number;

                /** The journal may lack transactions that had ended by this time. */
                gapUntil?: number;

                /** Unknown fields preserved while decoding when enabled */
                $unknowns?: Uint8Array[];
            }

            /** Shape of a JournalPage. */
            type $Shape = dnd.v1.JournalPage.$Properties;
        }

        /**
         * Properties of a Receipts.
         * @deprecated Use dnd.v1.Receipts.$Properties instead.
         */
        interface IReceipts extends dnd.v1.Receipts.$Properties {
        }

        /** The recent updates of a key that had an idempotency key. */
        class Receipts {

            /**
             * Constructs a new Receipts.
             * @param [properties] Properties to set
             */
            constructor(properties?: dnd.v1.Receipts.$Properties);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];

            /** In ascending order of the times in their idempotency keys. */
            receipts: dnd.v1.Receipt[];

            /** The latest time of any receipt that has been dropped from the list. */
            watermark: number;

            /** The same, among the receipts without `is_first`. */
            unmarkedWatermark: number;

            /** The first six and the last four bytes of the idempotency key of each recently dropped receipt. */
            traces: Uint8Array;

            /** The latest time of any dropped receipt without a trace. Absent if `watermark` is that time. */
            traceWatermark: (number|null);

            /** Replaces a long `receipts`: a Receipts with only that field, compressed as in RFC 1951. */
            compressedReceipts: (Uint8Array|null);
        }

        namespace Receipts {

            /** Properties of a Receipts. */
            interface $Properties {

                /** In ascending order of the times in their idempotency keys. */
                receipts?: dnd.v1.Receipt.$Properties[];

                /** The latest time of any receipt that has been dropped from the list. */
                watermark?: number;

                /** The same, among the receipts without `is_first`. */
                unmarkedWatermark?: number;

                /** The first six and the last four bytes of the idempotency key of each recently dropped receipt. */
                traces?: Uint8Array;

                /** The latest time of any dropped receipt without a trace. Absent if `watermark` is that time. */
                traceWatermark?: (number|null);

                /** Replaces a long `receipts`: a Receipts with only that field, compressed as in RFC 1951. */
                compressedReceipts?: (Uint8Array|null);

                /** Unknown fields preserved while decoding when enabled */
                $unknowns?: Uint8Array[];
            }

            /** Shape of a Receipts. */
            type $Shape = dnd.v1.Receipts.$Properties;
        }

        /**
         * Properties of a Receipt.
         * @deprecated Use dnd.v1.Receipt.$Properties instead.
         */
        interface IReceipt extends dnd.v1.Receipt.$Properties {
        }

        /** The record that an update has been evaluated. */
        class Receipt {

            /**
             * Constructs a new Receipt.
             * @param [properties] Properties to set
             */
            constructor(properties?: dnd.v1.Receipt.$Properties);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];

            /** The 16 bytes of a UUIDv7, of which the first six are its time. */
            idempotencyKey: Uint8Array;

            /** Whether the client had marked the evaluated request as its first attempt. */
            isFirst: boolean;

            /** An encoded RecordedResponse. */
            response: Uint8Array;
        }

        namespace Receipt {

            /** Properties of a Receipt. */
            interface $Properties {

                /** The 16 bytes of a UUIDv7, of which the first six are its time. */
                idempotencyKey?: Uint8Array;

                /** Whether the client had marked the evaluated request as its first attempt. */
                isFirst?: boolean;

                /** An encoded RecordedResponse. */
                response?: Uint8Array;

                /** Unknown fields preserved while decoding when enabled */
                $unknowns?: Uint8Array[];
            }

            /** Shape of a Receipt. */
            type $Shape = dnd.v1.Receipt.$Properties;
        }

        /**
         * Properties of a RecordedResponse.
         * @deprecated Use dnd.v1.RecordedResponse.$Properties instead.
         */
        interface IRecordedResponse extends dnd.v1.RecordedResponse.$Properties {
        }

        /** What a repeat of an update needs for its response. */
        class RecordedResponse {

            /**
             * Constructs a new RecordedResponse.
             * @param [properties] Properties to set
             */
            constructor(properties?: dnd.v1.RecordedResponse.$Properties);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];

            /** Ignored. Receipts of protocol revision 3 have this instead of `operation_hash`. */
            fingerprint: number;

            /** The version of the result, without its ballot. Empty if the update has failed. */
            version: string;

            /** Whether the key had a value before. */
            existed: boolean;

            /** The result of an increment or a patch, if it has at most 64 bytes. */
            value: (Uint8Array|null);

            /** See Entry.expires_at. */
            expiresAt: (number|null);

            /** If the update has failed: a code of the HTTP API, such as "precondition-failed". */
            errorCode: string;

            /** If the update has failed: the reason, for people. */
            errorReason: string;

            /** The first 8 bytes of a SHA-256 of the operation. A repeat with another hash is refused. */
            operationHash: Uint8Array;

            /** For a transaction that has succeeded: the result of each operation. */
            steps: dnd.v1.RecordedResponse[];

            /** For a step: the content type of `value`. */
            contentType: (string|null);

            /** For a transaction that has failed: the position of the operation, from 0. */
            errorIndex: (number|null);
        }

        namespace RecordedResponse {

            /** Properties of a RecordedResponse. */
            interface $Properties {

                /** Ignored. Receipts of protocol revision 3 have this instead of `operation_hash`. */
                fingerprint?: number;

                /** The version of the result, without its ballot. Empty if the update has failed. */
                version?: string;

                /** Whether the key had a value before. */
                existed?: boolean;

                /** The result of an increment or a patch, if it has at most 64 bytes. */
                value?: (Uint8Array|null);

                /** See Entry.expires_at. */
                expiresAt?: (number|null);

                /** If the update has failed: a code of the HTTP API, such as "precondition-failed". */
                errorCode?: string;

                /** If the update has failed: the reason, for people. */
                errorReason?: string;

                /** The first 8 bytes of a SHA-256 of the operation. A repeat with another hash is refused. */
                operationHash?: Uint8Array;

                /** For a transaction that has succeeded: the result of each operation. */
                steps?: dnd.v1.RecordedResponse.$Properties[];

                /** For a step: the content type of `value`. */
                contentType?: (string|null);

                /** For a transaction that has failed: the position of the operation, from 0. */
                errorIndex?: (number|null);

                /** Unknown fields preserved while decoding when enabled */
                $unknowns?: Uint8Array[];
            }

            /** Shape of a RecordedResponse. */
            type $Shape = dnd.v1.RecordedResponse.$Properties;
        }

        /**
         * Properties of an Attempt.
         * @deprecated Use dnd.v1.Attempt.$Properties instead.
         */
        interface IAttempt extends dnd.v1.Attempt.$Properties {
        }

        /** One attempt of a member to apply some operations. */
        class Attempt {

            /**
             * Constructs a new Attempt.
             * @param [properties] Properties to set
             */
            constructor(properties?: dnd.v1.Attempt.$Properties);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];

            /** The proposer. */
            memberId: string;

            /** The ballot under which it evaluated the operations. */
            ballot: string;
        }

        namespace Attempt {

            /** Properties of an Attempt. */
            interface $Properties {

                /** The proposer. */
                memberId?: string;

                /** The ballot under which it evaluated the operations. */
                ballot?: string;

                /** Unknown fields preserved while decoding when enabled */
                $unknowns?: Uint8Array[];
            }

            /** Shape of an Attempt. */
            type $Shape = dnd.v1.Attempt.$Properties;
        }

        /**
         * Properties of a Vote.
         * @deprecated Use dnd.v1.Vote.$Properties instead.
         */
        interface IVote extends dnd.v1.Vote.$Properties {
        }

        /** An acceptor's state after it has stored a PaxosMessage. */
        class Vote {

            /**
             * Constructs a new Vote.
             * @param [properties] Properties to set
             */
            constructor(properties?: dnd.v1.Vote.$Properties);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];

            /**
             * The highest ballot that the acceptor has promised, or that of `accepted` or of the message if it
             * is higher. The vote is in favour if this is the message's ballot.
             */
            highestBallot: string;

            /** For a Prepare: the ballot of `accepted`, or empty. */
            acceptedBallot: string;

            /** For a Prepare: the proposal with the highest ballot, if there is one. */
            accepted: (dnd.v1.Proposal|null);

            /**
             * For a Prepare: the key's entry or tombstone, if there is one. For a lock: the same, if that is
             * newer than the base.
             */
            entry: (dnd.v1.Entry|null);

            /** Set instead of the other fields if the acceptor abstains: the reason, for people. */
            abstention: (string|null);

            /** Set instead of the other fields if the response is full. Send the message again. */
            isDeferred: boolean;

            /** The acceptor has no space for values. For an Accept, this is set instead of the other fields. */
            isDiskFull: (boolean|null);

            /** `entry` is no tombstone, but has the value of the Prepare's `known_version`. */
            omitsEntryValue: (boolean|null);

            /** The entry of `accepted` is no tombstone, but has the version and the value of `entry`. */
            omitsAcceptedValue: (boolean|null);
        }

        namespace Vote {

            /** Properties of a Vote. */
            interface $Properties {

                /**
                 * The highest ballot that the acceptor has promised, or that of `accepted` or of the message if it
                 * is higher. The vote is in favour if this is the message's ballot.
                 */
                highestBallot?: string;

                /** For a Prepare: the ballot of `accepted`, or empty. */
                acceptedBallot?: string;

                /** For a Prepare: the proposal with the highest ballot, if there is one. */
                accepted?: (dnd.v1.Proposal.$Properties|null);

                /**
                 * For a Prepare: the key's entry or tombstone, if there is one. For a lock: the same, if that is
                 * newer than the base.
                 */
                entry?: (dnd.v1.Entry.$Properties|null);

                /** Set instead of the other fields if the acceptor abstains: the reason, for people. */
                abstention?: (string|null);

                /** Set instead of the other fields if the response is full. Send the message again. */
                isDeferred?: boolean;

                /** The acceptor has no space for values. For an Accept, this is set instead of the other fields. */
                isDiskFull?: (boolean|null);

                /** `entry` is no tombstone, but has the value of the Prepare's `known_version`. */
                omitsEntryValue?: (boolean|null);

                /** The entry of `accepted` is no tombstone, but has the version and the value of `entry`. */
                omitsAcceptedValue?: (boolean|null);

                /** Unknown fields preserved while decoding when enabled */
                $unknowns?: Uint8Array[];
            }

            /** Shape of a Vote. */
            type $Shape = dnd.v1.Vote.$Properties;
        }

        /**
         * Properties of a GetDigestsRequest.
         * @deprecated Use dnd.v1.GetDigestsRequest.$Properties instead.
         */
        interface IGetDigestsRequest extends dnd.v1.GetDigestsRequest.$Properties {
        }

        /** The request of PeerService.GetDigests. */
        class GetDigestsRequest {

            /**
             * Constructs a new GetDigestsRequest.
             * @param [properties] Properties to set
             */
            constructor(properties?: dnd.v1.GetDigestsRequest.$Properties);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];

            /**
             * If empty, requests the digests of all 1,024 partitions. Otherwise requests the digests of the
             * 64 buckets of each of these partitions.
             */
            partitions: number[];

            /** The caller's table, which the receiver merges before it reads the digests. */
            table: (dnd.v1.RoutingTable|null);

            /**
             * Whether the digests of buckets leave out tombstones and internal keys. A receiver that ignores
             * this only makes the caller compare more versions.
             */
            valuesOnly: (boolean|null);
        }

        namespace GetDigestsRequest {

            /** Properties of a GetDigestsRequest. */
            interface $Properties {

                /**
                 * If empty, requests the digests of all 1,024 partitions. Otherwise requests the digests of the
                 * 64 buckets of each of these partitions.
                 */
                partitions?: number[];

                /** The caller's table, which the receiver merges before it reads the digests. */
                table?: (dnd.v1.RoutingTable.$Properties|null);

                /**
                 * Whether the digests of buckets leave out tombstones and internal keys. A receiver that ignores
                 * this only makes the caller compare more versions.
                 */
                valuesOnly?: (boolean|null);

                /** Unknown fields preserved while decoding when enabled */
                $unknowns?: Uint8Array[];
            }

            /** Shape of a GetDigestsRequest. */
            type $Shape = dnd.v1.GetDigestsRequest.$Properties;
        }

        /**
         * Properties of a GetDigestsResponse.
         * @deprecated Use dnd.v1.GetDigestsResponse.$Properties instead.
         */
        interface IGetDigestsResponse extends dnd.v1.GetDigestsResponse.$Properties {
        }

        /** The response of PeerService.GetDigests. */
        class GetDigestsResponse {

            /**
             * Constructs a new GetDigestsResponse.
             * @param [properties] Properties to set
             */
            constructor(properties?: dnd.v1.GetDigestsResponse.$Properties);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];

            /** Little-endian 64-bit digests, in the requested order; see "Digests" in SPEC.md. */
            digests: Uint8Array;

            /** The state of the receiver. */
            status: (dnd.v1.ReplicaStatus|null);

            /** The partitions that the receiver is about to release. The sender must not hand them off to it. */
            drainingPartitions: number[];

            /** The receiver's table after the merge, if the request had one. It replaces SyncRoutingTable. */
            table: (dnd.v1.RoutingTable|null);

            /** About how many values and registers the receiver's in-sync partitions have. */
            keyCount: number;

            /** Whether the digests may differ only because the receiver is removing registers or tombstones. */
            isSweeping: boolean;

            /** About how many tombstones the receiver's in-sync partitions have. */
            tombstoneCount: number;

            /** About how large the result of OpenSnapshot would be. Absent if the receiver has no snapshots. */
            snapshotBytes: (number|null);
        }

        namespace GetDigestsResponse {

            /** Properties of a GetDigestsResponse. */
            interface $Properties {

                /** Little-endian 64-bit digests, in the requested order; see "Digests" in SPEC.md. */
                digests?: Uint8Array;

                /** The state of the receiver. */
                status?: (dnd.v1.ReplicaStatus.$Properties|null);

                /** The partitions that the receiver is about to release. The sender must not hand them off to it. */
                drainingPartitions?: number[];

                /** The receiver's table after the merge, if the request had one. It replaces SyncRoutingTable. */
                table?: (dnd.v1.RoutingTable.$Properties|null);

                /** About how many values and registers the receiver's in-sync partitions have. */
                keyCount?: number;

                /** Whether the digests may differ only because the receiver is removing registers or tombstones. */
                isSweeping?: boolean;

                /** About how many tombstones the receiver's in-sync partitions have. */
                tombstoneCount?: number;

                /** About how large the result of OpenSnapshot would be. Absent if the receiver has no snapshots. */
                snapshotBytes?: (number|null);

                /** Unknown fields preserved while decoding when enabled */
                $unknowns?: Uint8Array[];
            }

            /** Shape of a GetDigestsResponse. */
            type $Shape = dnd.v1.GetDigestsResponse.$Properties;
        }

        /**
         * Properties of a ListVersionsRequest.
         * @deprecated Use dnd.v1.ListVersionsRequest.$Properties instead.
         */
        interface IListVersionsRequest extends dnd.v1.ListVersionsRequest.$Properties {
        }

        /** The request of PeerService.ListVersions. */
        class ListVersionsRequest {

            /**
             * Constructs a new ListVersionsRequest.
             * @param [properties] Properties to set
             */
            constructor(properties?: dnd.v1.ListVersionsRequest.$Properties);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];

            /**
             * At most 1,024 buckets, in ascending order. Buckets are numbered from 0 to 65,535 across all
             * partitions.
             */
            buckets: number[];

            /** Continues after this key, which must be in the first of the buckets. */
            after: (string|null);

            /** See "Priorities" in SPEC.md. Default: `paced`. */
            priority: (string|null);
        }

        namespace ListVersionsRequest {

            /** Properties of a ListVersionsRequest. */
            interface $Properties {

                /**
                 * At most 1,024 buckets, in ascending order. Buckets are numbered from 0 to 65,535 across all
                 * partitions.
                 */
                buckets?: number[];

                /** Continues after this key, which must be in the first of the buckets. */
                after?: (string|null);

                /** See "Priorities" in SPEC.md. Default: `paced`. */
                priority?: (string|null);

                /** Unknown fields preserved while decoding when enabled */
                $unknowns?: Uint8Array[];
            }

            /** Shape of a ListVersionsRequest. */
            type $Shape = dnd.v1.ListVersionsRequest.$Properties;
        }

        /**
         * Properties of a ListVersionsResponse.
         * @deprecated Use dnd.v1.ListVersionsResponse.$Properties instead.
         */
        interface IListVersionsResponse extends dnd.v1.ListVersionsResponse.$Properties {
        }

        /**
         * The response of PeerService.ListVersions. The caller fetches the values that are newer on the
         * receiver with Read, and sends those that are older or missing there with Repair.
         */
        class ListVersionsResponse {

            /**
             * Constructs a new ListVersionsResponse.
             * @param [properties] Properties to set
             */
            constructor(properties?: dnd.v1.ListVersionsResponse.$Properties);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];

            /** The versions of the entries with a value, ordered by bucket and then by the bytes of the key. */
            versions: dnd.v1.KeyVersion[];

            /** The last key of this page, if the buckets may contain more. */
            nextCursor: (string|null);

            /** The state of the receiver. */
            status: (dnd.v1.ReplicaStatus|null);

            /** The tombstones of the same range, in the same order. They are complete, and need no Read. */
            tombstones: dnd.v1.Entry[];
        }

        namespace ListVersionsResponse {

            /** Properties of a ListVersionsResponse. */
            interface $Properties {

                /** The versions of the entries with a value, ordered by bucket and then by the bytes of the key. */
                versions?: dnd.v1.KeyVersion.$Properties[];

                /** The last key of this page, if the buckets may contain more. */
                nextCursor?: (string|null);

                /** The state of the receiver. */
                status?: (dnd.v1.ReplicaStatus.$Properties|null);

                /** The tombstones of the same range, in the same order. They are complete, and need no Read. */
                tombstones?: dnd.v1.Entry.$Properties[];

                /** Unknown fields preserved while decoding when enabled */
                $unknowns?: Uint8Array[];
            }

            /** Shape of a ListVersionsResponse. */
            type $Shape = dnd.v1.ListVersionsResponse.$Properties;
        }

        /**
         * Properties of a KeyVersion.
         * @deprecated Use dnd.v1.KeyVersion.$Properties instead.
         */
        interface IKeyVersion extends dnd.v1.KeyVersion.$Properties {
        }

        /** Identifies an entry without its value. */
        class KeyVersion {

            /**
             * Constructs a new KeyVersion.
             * @param [properties] Properties to set
             */
            constructor(properties?: dnd.v1.KeyVersion.$Properties);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];

            /** The key of the entry. */
            key: string;

            /** The version of the entry. */
            version: string;

            /** The size of its value in bytes. */
            size: (number|null);
        }

        namespace KeyVersion {

            /** Properties of a KeyVersion. */
            interface $Properties {

                /** The key of the entry. */
                key?: string;

                /** The version of the entry. */
                version?: string;

                /** The size of its value in bytes. */
                size?: (number|null);

                /** Unknown fields preserved while decoding when enabled */
                $unknowns?: Uint8Array[];
            }

            /** Shape of a KeyVersion. */
            type $Shape = dnd.v1.KeyVersion.$Properties;
        }

        /**
         * Properties of an AwaitHintsRequest.
         * @deprecated Use dnd.v1.AwaitHintsRequest.$Properties instead.
         */
        interface IAwaitHintsRequest extends dnd.v1.AwaitHintsRequest.$Properties {
        }

        /** The request of PeerService.AwaitHints. */
        class AwaitHintsRequest {

            /**
             * Constructs a new AwaitHintsRequest.
             * @param [properties] Properties to set
             */
            constructor(properties?: dnd.v1.AwaitHintsRequest.$Properties);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];

            /** The members whose replicas differ. At most two. */
            memberIds: string[];
        }

        namespace AwaitHintsRequest {

            /** Properties of an AwaitHintsRequest. */
            interface $Properties {

                /** The members whose replicas differ. At most two. */
                memberIds?: string[];

                /** Unknown fields preserved while decoding when enabled */
                $unknowns?: Uint8Array[];
            }

            /** Shape of an AwaitHintsRequest. */
            type $Shape = dnd.v1.AwaitHintsRequest.$Properties;
        }

        /**
         * Properties of an AwaitHintsResponse.
         * @deprecated Use dnd.v1.AwaitHintsResponse.$Properties instead.
         */
        interface IAwaitHintsResponse extends dnd.v1.AwaitHintsResponse.$Properties {
        }

        /** The response of PeerService.AwaitHints. */
        class AwaitHintsResponse {

            /**
             * Constructs a new AwaitHintsResponse.
             * @param [properties] Properties to set
             */
            constructor(properties?: dnd.v1.AwaitHintsResponse.$Properties);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];

            /** Whether the receiver has more hints for these members, and expects to deliver them soon. */
            isPending: boolean;
        }

        namespace AwaitHintsResponse {

            /** Properties of an AwaitHintsResponse. */
            interface $Properties {

                /** Whether the receiver has more hints for these members, and expects to deliver them soon. */
                isPending?: boolean;

                /** Unknown fields preserved while decoding when enabled */
                $unknowns?: Uint8Array[];
            }

            /** Shape of an AwaitHintsResponse. */
            type $Shape = dnd.v1.AwaitHintsResponse.$Properties;
        }

        /**
         * Properties of a GetStatusRequest.
         * @deprecated Use dnd.v1.GetStatusRequest.$Properties instead.
         */
        interface IGetStatusRequest extends dnd.v1.GetStatusRequest.$Properties {
        }

        /** The request of PeerService.GetStatus. */
        class GetStatusRequest {

            /**
             * Constructs a new GetStatusRequest.
             * @param [properties] Properties to set
             */
            constructor(properties?: dnd.v1.GetStatusRequest.$Properties);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];
        }

        namespace GetStatusRequest {

            /** Properties of a GetStatusRequest. */
            interface $Properties {

                /** Unknown fields preserved while decoding when enabled */
                $unknowns?: Uint8Array[];
            }

            /** Shape of a GetStatusRequest. */
            type $Shape = dnd.v1.GetStatusRequest.$Properties;
        }

        /**
         * Properties of a GetStatusResponse.
         * @deprecated Use dnd.v1.GetStatusResponse.$Properties instead.
         */
        interface IGetStatusResponse extends dnd.v1.GetStatusResponse.$Properties {
        }

        /** The response of PeerService.GetStatus. */
        class GetStatusResponse {

            /**
             * Constructs a new GetStatusResponse.
             * @param [properties] Properties to set
             */
            constructor(properties?: dnd.v1.GetStatusResponse.$Properties);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];

            /** A partition set: the partitions for which the receiver is in sync. */
            inSyncPartitions: Uint8Array;

            /** The number of keys with a value in the receiver's store. */
            keyCount: number;

            /** The number of partitions that the receiver has yet to bootstrap or hand off. */
            pendingPartitions: number;

            /** The problems that keep the receiver from storing writes or from rebalancing. */
            issues: dnd.v1.Issue[];

            /** The recent rate of client reads that the receiver coordinated. */
            readsPerSecond: number;

            /** The recent rate of client writes that the receiver coordinated. */
            writesPerSecond: number;

            /** The size of the receiver's store on disk. Absent if it could not be measured. */
            diskUsedBytes: (number|null);

            /**
             * The free disk space for new values, excluding the headroom for compactions. Absent if it could
             * not be measured.
             */
            diskAvailableBytes: (number|null);

            /** The keys and the certificate that the receiver has loaded. */
            credentials: (dnd.v1.CredentialStatus|null);

            /** The receiver's long background work, one item for each kind. */
            tasks: dnd.v1.TaskProgress[];

            /** The number of tombstones in the receiver's store. */
            tombstoneCount: number;

            /** The part of `disk_used_bytes` that is set aside for a full disk. Absent if it is unknown. */
            diskReserveBytes: (number|null);

            /** The receiver's cache of records. */
            cache: (dnd.v1.CacheStatus|null);

            /** The number of partitions that the receiver has given up, but whose keys it has yet to delete. */
            purgingPartitions: number;

            /** The client requests that the receiver has answered without a quorum. Absent if there are none. */
            degraded: (dnd.v1.DegradedRequests|null);
        }

        namespace GetStatusResponse {

            /** Properties of a GetStatusResponse. */
            interface $Properties {

                /** A partition set: the partitions for which the receiver is in sync. */
                inSyncPartitions?: Uint8Array;

                /** The number of keys with a value in the receiver's store. */
                keyCount?: number;

                /** The number of partitions that the receiver has yet to bootstrap or hand off. */
                pendingPartitions?: number;

                /** The problems that keep the receiver from storing writes or from rebalancing. */
                issues?: dnd.v1.Issue.$Properties[];

                /** The recent rate of client reads that the receiver coordinated. */
                readsPerSecond?: number;

                /** The recent rate of client writes that the receiver coordinated. */
                writesPerSecond?: number;

                /** The size of the receiver's store on disk. Absent if it could not be measured. */
                diskUsedBytes?: (number|null);

                /**
                 * The free disk space for new values, excluding the headroom for compactions. Absent if it could
                 * not be measured.
                 */
                diskAvailableBytes?: (number|null);

                /** The keys and the certificate that the receiver has loaded. */
                credentials?: (dnd.v1.CredentialStatus.$Properties|null);

                /** The receiver's long background work, one item for each kind. */
                tasks?: dnd.v1.TaskProgress.$Properties[];

                /** The number of tombstones in the receiver's store. */
                tombstoneCount?: number;

                /** The part of `disk_used_bytes` that is set aside for a full disk. Absent if it is unknown. */
                diskReserveBytes?: (number|null);

                /** The receiver's cache of records. */
                cache?: (dnd.v1.CacheStatus.$Properties|null);

                /** The number of partitions that the receiver has given up, but whose keys it has yet to delete. */
                purgingPartitions?: number;

                /** The client requests that the receiver has answered without a quorum. Absent if there are none. */
                degraded?: (dnd.v1.DegradedRequests.$Properties|null);

                /** Unknown fields preserved while decoding when enabled */
                $unknowns?: Uint8Array[];
            }

            /** Shape of a GetStatusResponse. */
            type $Shape = dnd.v1.GetStatusResponse.$Properties;
        }

        /**
         * Properties of a DegradedRequests.
         * @deprecated Use dnd.v1.DegradedRequests.$Properties instead.
         */
        interface IDegradedRequests extends dnd.v1.DegradedRequests.$Properties {
        }

        /** The requests at the level prefer-quorum that a node has answered without a quorum. */
        class DegradedRequests {

            /**
             * Constructs a new DegradedRequests.
             * @param [properties] Properties to set
             */
            constructor(properties?: dnd.v1.DegradedRequests.$Properties);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];

            /** Their number since the node started. */
            count: number;

            /** How long ago the latest one was answered. */
            latestAgeMs: number;
        }

        namespace DegradedRequests {

            /** Properties of a DegradedRequests. */
            interface $Properties {

                /** Their number since the node started. */
                count?: number;

                /** How long ago the latest one was answered. */
                latestAgeMs?: number;

                /** Unknown fields preserved while decoding when enabled */
                $unknowns?: Uint8Array[];
            }

            /** Shape of a DegradedRequests. */
            type $Shape = dnd.v1.DegradedRequests.$Properties;
        }

        /**
         * Properties of a CacheStatus.
         * @deprecated Use dnd.v1.CacheStatus.$Properties instead.
         */
        interface ICacheStatus extends dnd.v1.CacheStatus.$Properties {
        }

        /** A node's cache of records. Its ratios, from 0 to 1, are those of the last few seconds. */
        class CacheStatus {

            /**
             * Constructs a new CacheStatus.
             * @param [properties] Properties to set
             */
            constructor(properties?: dnd.v1.CacheStatus.$Properties);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];

            /** The memory that the cache has taken. */
            sizeBytes: number;

            /** The most memory that the cache may take. */
            limitBytes: number;

            /** Whether more values would displace others. */
            full: boolean;

            /** The share of the reads that did not need the disk. Absent without recent reads. */
            hitRatio: (number|null);

            /** The share of the misses that were for values too large to cache. Absent without recent misses. */
            largeMissRatio: (number|null);
        }

        namespace CacheStatus {

            /** Properties of a CacheStatus. */
            interface $Properties {

                /** The memory that the cache has taken. */
                sizeBytes?: number;

                /** The most memory that the cache may take. */
                limitBytes?: number;

                /** Whether more values would displace others. */
                full?: boolean;

                /** The share of the reads that did not need the disk. Absent without recent reads. */
                hitRatio?: (number|null);

                /** The share of the misses that were for values too large to cache. Absent without recent misses. */
                largeMissRatio?: (number|null);

                /** Unknown fields preserved while decoding when enabled */
                $unknowns?: Uint8Array[];
            }

            /** Shape of a CacheStatus. */
            type $Shape = dnd.v1.CacheStatus.$Properties;
        }

        /**
         * Properties of a GetActivityRequest.
         * @deprecated Use dnd.v1.GetActivityRequest.$Properties instead.
         */
        interface IGetActivityRequest extends dnd.v1.GetActivityRequest.$Properties {
        }

        /** The request of PeerService.GetActivity. */
        class GetActivityRequest {

            /**
             * Constructs a new GetActivityRequest.
             * @param [properties] Properties to set
             */
            constructor(properties?: dnd.v1.GetActivityRequest.$Properties);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];
        }

        namespace GetActivityRequest {

            /** Properties of a GetActivityRequest. */
            interface $Properties {

                /** Unknown fields preserved while decoding when enabled */
                $unknowns?: Uint8Array[];
            }

            /** Shape of a GetActivityRequest. */
            type $Shape = dnd.v1.GetActivityRequest.$Properties;
        }

        /**
         * Properties of a GetActivityResponse.
         * @deprecated Use dnd.v1.GetActivityResponse.$Properties instead.
         */
        interface IGetActivityResponse extends dnd.v1.GetActivityResponse.$Properties {
        }

        /** The response of PeerService.GetActivity. */
        class GetActivityResponse {

            /**
             * Constructs a new GetActivityResponse.
             * @param [properties] Properties to set
             */
            constructor(properties?: dnd.v1.GetActivityResponse.$Properties);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];

            /** The keys that clients have read most often in the last minute. */
            reads: dnd.v1.KeyUse[];

            /** The keys that clients have written most often in the last minute. */
            writes: dnd.v1.KeyUse[];

            /** At most 128 operations, newest first. */
            slowOperations: dnd.v1.SlowOperation[];

            /** The receiver's cache of records. */
            cache: (dnd.v1.CacheStatus|null);
        }

        namespace GetActivityResponse {

            /** Properties of a GetActivityResponse. */
            interface $Properties {

                /** The keys that clients have read most often in the last minute. */
                reads?: dnd.v1.KeyUse.$Properties[];

                /** The keys that clients have written most often in the last minute. */
                writes?: dnd.v1.KeyUse.$Properties[];

                /** At most 128 operations, newest first. */
                slowOperations?: dnd.v1.SlowOperation.$Properties[];

                /** The receiver's cache of records. */
                cache?: (dnd.v1.CacheStatus.$Properties|null);

                /** Unknown fields preserved while decoding when enabled */
                $unknowns?: Uint8Array[];
            }

            /** Shape of a GetActivityResponse. */
            type $Shape = dnd.v1.GetActivityResponse.$Properties;
        }

        /**
         * Properties of a KeyUse.
         * @deprecated Use dnd.v1.KeyUse.$Properties instead.
         */
        interface IKeyUse extends dnd.v1.KeyUse.$Properties {
        }

        /** How often a key was used. */
        class KeyUse {

            /**
             * Constructs a new KeyUse.
             * @param [properties] Properties to set
             */
            constructor(properties?: dnd.v1.KeyUse.$Properties);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];

            /** The key. */
            key: string;

            /** An estimate of the number of operations. */
            count: number;
        }

        namespace KeyUse {

            /** Properties of a KeyUse. */
            interface $Properties {

                /** The key. */
                key?: string;

                /** An estimate of the number of operations. */
                count?: number;

                /** Unknown fields preserved while decoding when enabled */
                $unknowns?: Uint8Array[];
            }

            /** Shape of a KeyUse. */
            type $Shape = dnd.v1.KeyUse.$Properties;
        }

        /**
         * Properties of a SlowOperation.
         * @deprecated Use dnd.v1.SlowOperation.$Properties instead.
         */
        interface ISlowOperation extends dnd.v1.SlowOperation.$Properties {
        }

        /** An operation of a client that took longer than the receiver's threshold. */
        class SlowOperation {

            /**
             * Constructs a new SlowOperation.
             * @param [properties] Properties to set
             */
            constructor(properties?: dnd.v1.SlowOperation.$Properties);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];

            /** When it ended, in Unix milliseconds. */
            timeMs: number;

            /** "http", "redis" or "embedded". */
            api: string;

            /** The name of the operation in that API. */
            command: string;

            /** Its first key. Absent if it has none. */
            key: (string|null);

            /** The size of its values. */
            sizeBytes: number;

            /** The client's `host:port`, or a description of the client. */
            client: string;

            /** The time from its arrival to its result. */
            durationMs: number;

            /** The part of the duration in which it waited for other operations. */
            queuedMs: number;
        }

        namespace SlowOperation {

            /** Properties of a SlowOperation. */
            interface $Properties {

                /** When it ended, in Unix milliseconds. */
                timeMs?: number;

                /** "http", "redis" or "embedded". */
                api?: string;

                /** The name of the operation in that API. */
                command?: string;

                /** Its first key. Absent if it has none. */
                key?: (string|null);

                /** The size of its values. */
                sizeBytes?: number;

                /** The client's `host:port`, or a description of the client. */
                client?: string;

                /** The time from its arrival to its result. */
                durationMs?: number;

                /** The part of the duration in which it waited for other operations. */
                queuedMs?: number;

                /** Unknown fields preserved while decoding when enabled */
                $unknowns?: Uint8Array[];
            }

            /** Shape of a SlowOperation. */
            type $Shape = dnd.v1.SlowOperation.$Properties;
        }

        /**
         * Properties of a TaskProgress.
         * @deprecated Use dnd.v1.TaskProgress.$Properties instead.
         */
        interface ITaskProgress extends dnd.v1.TaskProgress.$Properties {
        }

        /** The progress of background work, in a unit that depends on its kind. */
        class TaskProgress {

            /**
             * Constructs a new TaskProgress.
             * @param [properties] Properties to set
             */
            constructor(properties?: dnd.v1.TaskProgress.$Properties);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];

            /** Such as "copy" or "handoff". Later releases may add kinds. */
            kind: string;

            /** Never decreases while the task runs. */
            done: number;

            /** May be an estimate. It is at least `done`. */
            total: number;

            /** The time that remains at the recent rate. Absent if unknown, or after a long wait. */
            etaMs: (number|null);
        }

        namespace TaskProgress {

            /** Properties of a TaskProgress. */
            interface $Properties {

                /** Such as "copy" or "handoff". Later releases may add kinds. */
                kind?: string;

                /** Never decreases while the task runs. */
                done?: number;

                /** May be an estimate. It is at least `done`. */
                total?: number;

                /** The time that remains at the recent rate. Absent if unknown, or after a long wait. */
                etaMs?: (number|null);

                /** Unknown fields preserved while decoding when enabled */
                $unknowns?: Uint8Array[];
            }

            /** Shape of a TaskProgress. */
            type $Shape = dnd.v1.TaskProgress.$Properties;
        }

        /**
         * Properties of a CredentialStatus.
         * @deprecated Use dnd.v1.CredentialStatus.$Properties instead.
         */
        interface ICredentialStatus extends dnd.v1.CredentialStatus.$Properties {
        }

        /** What a node has loaded from its key, token and TLS files. It contains no secret. */
        class CredentialStatus {

            /**
             * Constructs a new CredentialStatus.
             * @param [properties] Properties to set
             */
            constructor(properties?: dnd.v1.CredentialStatus.$Properties);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];

            /** The TLS PSK identity of each cluster key, the primary key first. Empty without encryption. */
            keyFingerprints: string[];

            /** When the certificate of the client ports expires, in Unix milliseconds. Absent without TLS. */
            certificateExpiresAtMs: (number|null);

            /** Whether the last reload left some file's previous contents in use. */
            lastReloadFailed: boolean;
        }

        namespace CredentialStatus {

            /** Properties of a CredentialStatus. */
            interface $Properties {

                /** The TLS PSK identity of each cluster key, the primary key first. Empty without encryption. */
                keyFingerprints?: string[];

                /** When the certificate of the client ports expires, in Unix milliseconds. Absent without TLS. */
                certificateExpiresAtMs?: (number|null);

                /** Whether the last reload left some file's previous contents in use. */
                lastReloadFailed?: boolean;

                /** Unknown fields preserved while decoding when enabled */
                $unknowns?: Uint8Array[];
            }

            /** Shape of a CredentialStatus. */
            type $Shape = dnd.v1.CredentialStatus.$Properties;
        }

        /**
         * Properties of a GetTimeRequest.
         * @deprecated Use dnd.v1.GetTimeRequest.$Properties instead.
         */
        interface IGetTimeRequest extends dnd.v1.GetTimeRequest.$Properties {
        }

        /** The request of PeerService.GetTime. */
        class GetTimeRequest {

            /**
             * Constructs a new GetTimeRequest.
             * @param [properties] Properties to set
             */
            constructor(properties?: dnd.v1.GetTimeRequest.$Properties);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];
        }

        namespace GetTimeRequest {

            /** Properties of a GetTimeRequest. */
            interface $Properties {

                /** Unknown fields preserved while decoding when enabled */
                $unknowns?: Uint8Array[];
            }

            /** Shape of a GetTimeRequest. */
            type $Shape = dnd.v1.GetTimeRequest.$Properties;
        }

        /**
         * Properties of a GetTimeResponse.
         * @deprecated Use dnd.v1.GetTimeResponse.$Properties instead.
         */
        interface IGetTimeResponse extends dnd.v1.GetTimeResponse.$Properties {
        }

        /** The response of PeerService.GetTime. */
        class GetTimeResponse {

            /**
             * Constructs a new GetTimeResponse.
             * @param [properties] Properties to set
             */
            constructor(properties?: dnd.v1.GetTimeResponse.$Properties);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];

            /** The receiver's own wall clock, without any correction. */
            timeMs: number;
        }

        namespace GetTimeResponse {

            /** Properties of a GetTimeResponse. */
            interface $Properties {

                /** The receiver's own wall clock, without any correction. */
                timeMs?: number;

                /** Unknown fields preserved while decoding when enabled */
                $unknowns?: Uint8Array[];
            }

            /** Shape of a GetTimeResponse. */
            type $Shape = dnd.v1.GetTimeResponse.$Properties;
        }

        /**
         * Properties of an EchoRequest.
         * @deprecated Use dnd.v1.EchoRequest.$Properties instead.
         */
        interface IEchoRequest extends dnd.v1.EchoRequest.$Properties {
        }

        /** The request of PeerService.Echo. */
        class EchoRequest {

            /**
             * Constructs a new EchoRequest.
             * @param [properties] Properties to set
             */
            constructor(properties?: dnd.v1.EchoRequest.$Properties);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];

            /** Ignored. */
            padding: Uint8Array;

            /** The size of the response's padding. Less than 65,536. */
            responseBytes: number;
        }

        namespace EchoRequest {

            /** Properties of an EchoRequest. */
            interface $Properties {

                /** Ignored. */
                padding?: Uint8Array;

                /** The size of the response's padding. Less than 65,536. */
                responseBytes?: number;

                /** Unknown fields preserved while decoding when enabled */
                $unknowns?: Uint8Array[];
            }

            /** Shape of an EchoRequest. */
            type $Shape = dnd.v1.EchoRequest.$Properties;
        }

        /**
         * Properties of an EchoResponse.
         * @deprecated Use dnd.v1.EchoResponse.$Properties instead.
         */
        interface IEchoResponse extends dnd.v1.EchoResponse.$Properties {
        }

        /** The response of PeerService.Echo. */
        class EchoResponse {

            /**
             * Constructs a new EchoResponse.
             * @param [properties] Properties to set
             */
            constructor(properties?: dnd.v1.EchoResponse.$Properties);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];

            /** Zeros. */
            padding: Uint8Array;
        }

        namespace EchoResponse {

            /** Properties of an EchoResponse. */
            interface $Properties {

                /** Zeros. */
                padding?: Uint8Array;

                /** Unknown fields preserved while decoding when enabled */
                $unknowns?: Uint8Array[];
            }

            /** Shape of an EchoResponse. */
            type $Shape = dnd.v1.EchoResponse.$Properties;
        }

        /**
         * Properties of a HeartbeatRequest.
         * @deprecated Use dnd.v1.HeartbeatRequest.$Properties instead.
         */
        interface IHeartbeatRequest extends dnd.v1.HeartbeatRequest.$Properties {
        }

        /** The request of PeerService.Heartbeat. */
        class HeartbeatRequest {

            /**
             * Constructs a new HeartbeatRequest.
             * @param [properties] Properties to set
             */
            constructor(properties?: dnd.v1.HeartbeatRequest.$Properties);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];

            /** The digest of all the caller's reports; see "Digests" in SPEC.md. */
            reportsDigest: number;

            /** A partition set: the partitions for which both members accept writes. */
            partitions: Uint8Array;
        }

        namespace HeartbeatRequest {

            /** Properties of a HeartbeatRequest. */
            interface $Properties {

                /** The digest of all the caller's reports; see "Digests" in SPEC.md. */
                reportsDigest?: number;

                /** A partition set: the partitions for which both members accept writes. */
                partitions?: Uint8Array;

                /** Unknown fields preserved while decoding when enabled */
                $unknowns?: Uint8Array[];
            }

            /** Shape of a HeartbeatRequest. */
            type $Shape = dnd.v1.HeartbeatRequest.$Properties;
        }

        /**
         * Properties of a HeartbeatResponse.
         * @deprecated Use dnd.v1.HeartbeatResponse.$Properties instead.
         */
        interface IHeartbeatResponse extends dnd.v1.HeartbeatResponse.$Properties {
        }

        /** The response of PeerService.Heartbeat. */
        class HeartbeatResponse {

            /**
             * Constructs a new HeartbeatResponse.
             * @param [properties] Properties to set
             */
            constructor(properties?: dnd.v1.HeartbeatResponse.$Properties);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];

            /** The state of the receiver. */
            status: (dnd.v1.ReplicaStatus|null);

            /** See GetTimeResponse.time_ms. */
            timeMs: number;

            /**
             * The XOR of the digests of the requested partitions, as 8 bytes in little-endian order. Empty
             * while the receiver is rebuilding its digests.
             */
            digest: Uint8Array;

            /** All the receiver's reports if their digest differs from the caller's, and otherwise none. */
            reports: dnd.v1.MemberReport[];

            /** Unused. */
            placesPins: (boolean|null);
        }

        namespace HeartbeatResponse {

            /** Properties of a HeartbeatResponse. */
            interface $Properties {

                /** The state of the receiver. */
                status?: (dnd.v1.ReplicaStatus.$Properties|null);

                /** See GetTimeResponse.time_ms. */
                timeMs?: number;

                /**
                 * The XOR of the digests of the requested partitions, as 8 bytes in little-endian order. Empty
                 * while the receiver is rebuilding its digests.
                 */
                digest?: Uint8Array;

                /** All the receiver's reports if their digest differs from the caller's, and otherwise none. */
                reports?: dnd.v1.MemberReport.$Properties[];

                /** Unused. */
                placesPins?: (boolean|null);

                /** Unknown fields preserved while decoding when enabled */
                $unknowns?: Uint8Array[];
            }

            /** Shape of a HeartbeatResponse. */
            type $Shape = dnd.v1.HeartbeatResponse.$Properties;
        }

        /**
         * Properties of a MemberReport.
         * @deprecated Use dnd.v1.MemberReport.$Properties instead.
         */
        interface IMemberReport extends dnd.v1.MemberReport.$Properties {
        }

        /** What a member says about itself. Heartbeats pass it on to the other members. */
        class MemberReport {

            /**
             * Constructs a new MemberReport.
             * @param [properties] Properties to set
             */
            constructor(properties?: dnd.v1.MemberReport.$Properties);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];

            /** The id of the member. */
            memberId: string;

            /** How long ago the member was in this state. Of two reports, the younger one wins. */
            ageMs: number;

            /** A partition set: the partitions for which the member is in sync. */
            inSyncPartitions: Uint8Array;

            /** False if the member's disk is full or stalled. */
            isWritable: boolean;

            /** The members that it cannot reach or replicate to, in ascending order. At most 32. */
            unreachableIds: string[];

            /** The members for which it has hints, in ascending order. At most 32. */
            hintedIds: string[];

            /** True if the member's commits take so long that it could not stand in for another member. */
            isDiskSlow: boolean;
        }

        namespace MemberReport {

            /** Properties of a MemberReport. */
            interface $Properties {

                /** The id of the member. */
                memberId?: string;

                /** How long ago the member was in this state. Of two reports, the younger one wins. */
                ageMs?: number;

                /** A partition set: the partitions for which the member is in sync. */
                inSyncPartitions?: Uint8Array;

                /** False if the member's disk is full or stalled. */
                isWritable?: boolean;

                /** The members that it cannot reach or replicate to, in ascending order. At most 32. */
                unreachableIds?: string[];

                /** The members for which it has hints, in ascending order. At most 32. */
                hintedIds?: string[];

                /** True if the member's commits take so long that it could not stand in for another member. */
                isDiskSlow?: boolean;

                /** Unknown fields preserved while decoding when enabled */
                $unknowns?: Uint8Array[];
            }

            /** Shape of a MemberReport. */
            type $Shape = dnd.v1.MemberReport.$Properties;
        }

        /**
         * Properties of an Issue.
         * @deprecated Use dnd.v1.Issue.$Properties instead.
         */
        interface IIssue extends dnd.v1.Issue.$Properties {
        }

        /** A problem that an operator may need to resolve. */
        class Issue {

            /**
             * Constructs a new Issue.
             * @param [properties] Properties to set
             */
            constructor(properties?: dnd.v1.Issue.$Properties);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];

            /**
             * A stable identifier, such as "disk-full" or "peer-unreachable". The reference of the HTTP API
             * lists the codes, and later releases may add more.
             */
            code: string;

            /** A description for people. Programs must not parse it. */
            message: string;

            /** The id of the member that the issue concerns, if any. */
            member: (string|null);
        }

        namespace Issue {

            /** Properties of an Issue. */
            interface $Properties {

                /**
                 * A stable identifier, such as "disk-full" or "peer-unreachable". The reference of the HTTP API
                 * lists the codes, and later releases may add more.
                 */
                code?: string;

                /** A description for people. Programs must not parse it. */
                message?: string;

                /** The id of the member that the issue concerns, if any. */
                member?: (string|null);

                /** Unknown fields preserved while decoding when enabled */
                $unknowns?: Uint8Array[];
            }

            /** Shape of an Issue. */
            type $Shape = dnd.v1.Issue.$Properties;
        }

        /**
         * Properties of a JoinRequest.
         * @deprecated Use dnd.v1.JoinRequest.$Properties instead.
         */
        interface IJoinRequest extends dnd.v1.JoinRequest.$Properties {
        }

        /** The request of PeerService.Join. */
        class JoinRequest {

            /**
             * Constructs a new JoinRequest.
             * @param [properties] Properties to set
             */
            constructor(properties?: dnd.v1.JoinRequest.$Properties);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];
        }

        namespace JoinRequest {

            /** Properties of a JoinRequest. */
            interface $Properties {

                /** Unknown fields preserved while decoding when enabled */
                $unknowns?: Uint8Array[];
            }

            /** Shape of a JoinRequest. */
            type $Shape = dnd.v1.JoinRequest.$Properties;
        }

        /**
         * Properties of a JoinResponse.
         * @deprecated Use dnd.v1.JoinResponse.$Properties instead.
         */
        interface IJoinResponse extends dnd.v1.JoinResponse.$Properties {
        }

        /** The response of PeerService.Join. */
        class JoinResponse {

            /**
             * Constructs a new JoinResponse.
             * @param [properties] Properties to set
             */
            constructor(properties?: dnd.v1.JoinResponse.$Properties);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];

            /** The id of the receiver's cluster. */
            clusterId: string;

            /** The receiver's table, which includes the replication factor. */
            table: (dnd.v1.RoutingTable|null);
        }

        namespace JoinResponse {

            /** Properties of a JoinResponse. */
            interface $Properties {

                /** The id of the receiver's cluster. */
                clusterId?: string;

                /** The receiver's table, which includes the replication factor. */
                table?: (dnd.v1.RoutingTable.$Properties|null);

                /** Unknown fields preserved while decoding when enabled */
                $unknowns?: Uint8Array[];
            }

            /** Shape of a JoinResponse. */
            type $Shape = dnd.v1.JoinResponse.$Properties;
        }

        /**
         * Properties of a PrepareInitRequest.
         * @deprecated Use dnd.v1.PrepareInitRequest.$Properties instead.
         */
        interface IPrepareInitRequest extends dnd.v1.PrepareInitRequest.$Properties {
        }

        /** The request of PeerService.PrepareInit. */
        class PrepareInitRequest {

            /**
             * Constructs a new PrepareInitRequest.
             * @param [properties] Properties to set
             */
            constructor(properties?: dnd.v1.PrepareInitRequest.$Properties);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];

            /** The caller's advertised host:port. */
            address: string;
        }

        namespace PrepareInitRequest {

            /** Properties of a PrepareInitRequest. */
            interface $Properties {

                /** The caller's advertised host:port. */
                address?: string;

                /** Unknown fields preserved while decoding when enabled */
                $unknowns?: Uint8Array[];
            }

            /** Shape of a PrepareInitRequest. */
            type $Shape = dnd.v1.PrepareInitRequest.$Properties;
        }

        /**
         * Properties of a PrepareInitResponse.
         * @deprecated Use dnd.v1.PrepareInitResponse.$Properties instead.
         */
        interface IPrepareInitResponse extends dnd.v1.PrepareInitResponse.$Properties {
        }

        /** The response of PeerService.PrepareInit. */
        class PrepareInitResponse {

            /**
             * Constructs a new PrepareInitResponse.
             * @param [properties] Properties to set
             */
            constructor(properties?: dnd.v1.PrepareInitResponse.$Properties);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];

            /** The id of the receiver's cluster, or empty if it is waiting for one. */
            clusterId: string;

            /** The receiver has an init of its own under way, or is joining a cluster. */
            isBusy: boolean;

            /** The host:port of each waiting node that has contacted the receiver in the last 10 s. */
            waitingAddresses: string[];
        }

        namespace PrepareInitResponse {

            /** Properties of a PrepareInitResponse. */
            interface $Properties {

                /** The id of the receiver's cluster, or empty if it is waiting for one. */
                clusterId?: string;

                /** The receiver has an init of its own under way, or is joining a cluster. */
                isBusy?: boolean;

                /** The host:port of each waiting node that has contacted the receiver in the last 10 s. */
                waitingAddresses?: string[];

                /** Unknown fields preserved while decoding when enabled */
                $unknowns?: Uint8Array[];
            }

            /** Shape of a PrepareInitResponse. */
            type $Shape = dnd.v1.PrepareInitResponse.$Properties;
        }

        /**
         * Properties of a PlacementSnapshot.
         * @deprecated Use dnd.v1.PlacementSnapshot.$Properties instead.
         */
        interface IPlacementSnapshot extends dnd.v1.PlacementSnapshot.$Properties {
        }

        /** The state from which a restarted node resumes its role as a replica. */
        class PlacementSnapshot {

            /**
             * Constructs a new PlacementSnapshot.
             * @param [properties] Properties to set
             */
            constructor(properties?: dnd.v1.PlacementSnapshot.$Properties);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];

            /** The node's copy of the routing table. */
            table: (dnd.v1.RoutingTable|null);

            /** A partition set: the partitions of which the node has a complete copy. */
            inSyncPartitions: Uint8Array;

            /** A partition set: the partitions in which the node has lost data that it has not restored yet. */
            damagedPartitions: Uint8Array;

            /** How far the bulk copy of the bootstrapping partitions has come. */
            copyCursors: dnd.v1.CopyCursor[];

            /** The node has had no lock of a transaction after this time. Absent if it has never had one. */
            locksUntil: (number|null);
        }

        namespace PlacementSnapshot {

            /** Properties of a PlacementSnapshot. */
            interface $Properties {

                /** The node's copy of the routing table. */
                table?: (dnd.v1.RoutingTable.$Properties|null);

                /** A partition set: the partitions of which the node has a complete copy. */
                inSyncPartitions?: Uint8Array;

                /** A partition set: the partitions in which the node has lost data that it has not restored yet. */
                damagedPartitions?: Uint8Array;

                /** How far the bulk copy of the bootstrapping partitions has come. */
                copyCursors?: dnd.v1.CopyCursor.$Properties[];

                /** The node has had no lock of a transaction after this time. Absent if it has never had one. */
                locksUntil?: (number|null);

                /** Unknown fields preserved while decoding when enabled */
                $unknowns?: Uint8Array[];
            }

            /** Shape of a PlacementSnapshot. */
            type $Shape = dnd.v1.PlacementSnapshot.$Properties;
        }

        /**
         * Properties of a CopyCursor.
         * @deprecated Use dnd.v1.CopyCursor.$Properties instead.
         */
        interface ICopyCursor extends dnd.v1.CopyCursor.$Properties {
        }

        /** Where a bulk copy continues. It only saves work: anti-entropy finds whatever a copy has skipped. */
        class CopyCursor {

            /**
             * Constructs a new CopyCursor.
             * @param [properties] Properties to set
             */
            constructor(properties?: dnd.v1.CopyCursor.$Properties);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];

            /** A partition set. */
            partitions: Uint8Array;

            /** The last key that has been stored. Absent if the copy of these partitions is complete. */
            after: (string|null);
        }

        namespace CopyCursor {

            /** Properties of a CopyCursor. */
            interface $Properties {

                /** A partition set. */
                partitions?: Uint8Array;

                /** The last key that has been stored. Absent if the copy of these partitions is complete. */
                after?: (string|null);

                /** Unknown fields preserved while decoding when enabled */
                $unknowns?: Uint8Array[];
            }

            /** Shape of a CopyCursor. */
            type $Shape = dnd.v1.CopyCursor.$Properties;
        }

        /**
         * Properties of a SealedSnapshot.
         * @deprecated Use dnd.v1.SealedSnapshot.$Properties instead.
         */
        interface ISealedSnapshot extends dnd.v1.SealedSnapshot.$Properties {
        }

        /** The contents of the file placement.pb, which start with the CRC-32 of this message. */
        class SealedSnapshot {

            /**
             * Constructs a new SealedSnapshot.
             * @param [properties] Properties to set
             */
            constructor(properties?: dnd.v1.SealedSnapshot.$Properties);

            /** Unknown fields preserved while decoding when enabled */
            $unknowns?: Uint8Array[];

            /** An encoded PlacementSnapshot. */
            snapshot: Uint8Array;

            /** Increases with every snapshot of a node. */
            sequence: number;

            /** The node that saved the snapshot. */
            nodeId: string;

            /** The store that the snapshot describes. */
            storeId: string;

            /** The number of that store's last commit. */
            storeCommit: number;

            /** Whether the node has discarded a routing table with peers, and has not met any since. */
            expectsPeers: boolean;
        }

        namespace SealedSnapshot {

            /** Properties of a SealedSnapshot. */
            interface $Properties {

                /** An encoded PlacementSnapshot. */
                snapshot?: Uint8Array;

                /** Increases with every snapshot of a node. */
                sequence?: number;

                /** The node that saved the snapshot. */
                nodeId?: string;

                /** The store that the snapshot describes. */
                storeId?: string;

                /** The number of that store's last commit. */
                storeCommit?: number;

                /** Whether the node has discarded a routing table with peers, and has not met any since. */
                expectsPeers?: boolean;

                /** Unknown fields preserved while decoding when enabled */
                $unknowns?: Uint8Array[];
            }

            /** Shape of a SealedSnapshot. */
            type $Shape = dnd.v1.SealedSnapshot.$Properties;
        }
    }
}
